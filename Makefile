# You need Go and make. The race detector also needs a C compiler.

GO          ?= go
TESTFLAGS   ?= -timeout 20m
LENGTH      ?= long
PACKAGES    = ./...
FUZZTIME    ?= 30s
SOAK        ?= 1h
ATTACK      ?= all
CASE        ?=
LOAD        ?=
ROW         ?=
SEED        ?=
SUITE       ?=
# With NO_SKIPS=1, a missing tool or a test that skips unexpectedly is a failure.
NO_SKIPS    ?=
$(if $(filter-out 1,$(NO_SKIPS)),$(error NO_SKIPS is "$(NO_SKIPS)": set it to 1, or leave it out))
VERSIONS    ?= oldest newest nswag
# The clients that "make compare-clients" compares: a release, "last" or "today".
OLD         ?= last
NEW         ?= today
# The Go that builds the published binaries. It must pass "make vulncheck".
RELEASE_GO  ?= go1.27.5
VERSION     = $(shell sed -n 's/^const Version = "\(.*\)"/\1/p' internal/buildinfo/buildinfo.go)
PLATFORMS   ?= linux/amd64 linux/arm64 darwin/arm64
MODULES     = $(filter-out build/%,$(dir $(wildcard go.mod */go.mod */*/go.mod */*/*/go.mod)))
# More flags for the benchmarks: run "go run . -help" in bench/ and in bench/peers/.
BENCHFLAGS  ?=
PEERSFLAGS  ?=

# All targets compile as a release does, so they share Go's build cache, even between clones. A release has no
# debug information, and leaving it out saves a quarter of the compiler's time.
export CGO_ENABLED = 0
# The compiler is faster with a larger heap. -toolexec keeps that setting away from the tests.
BUILDFLAGS = -trimpath -gcflags=all=-dwarf=false '-toolexec=env GOGC=400 GOMEMLIMIT=1GiB'
export GOFLAGS := $(strip $(subst $(BUILDFLAGS),,$(shell $(GO) env GOFLAGS 2>/dev/null)) $(BUILDFLAGS))

# "make lint" runs vet. Go's test cache does not know the programs that the tests build.
TEST = $(if $(NO_SKIPS),GO='$(GO)' "$(CURDIR)/scripts/test-without-skips",$(GO) test) -vet=off -count=1 $(TESTFLAGS)
TEST_AT_LENGTH = LOCKD_TEST_LENGTH=$(LENGTH) $(TEST)
# A suite begins with NEED_TOOLS, or with WANT_TOOLS if most of it runs without them.
NEED_TOOLS = @scripts/deps check $@
WANT_TOOLS = $(NEED_TOOLS) $(if $(NO_SKIPS),,|| echo 'The tests that need these will be skipped.')
# "make dist" and "make docs" install their own tools if root runs them.
GET_TOOLS = @scripts/deps $$([ $$(id -u) = 0 ] && echo install || echo check) $@
BUILD_ETCD = $(GO) build -C bench/peers/etcdserver -o ../../../bin/peers/etcd .
WITH_RACE = CGO_ENABLED=1 TESTFLAGS='-race -timeout 40m'
# "make test" runs all packages but these, which have targets of their own.
SUITES = attack badnode clients compat disk e2e fault interop jobs load sdk sim slow virtual $(call by_length,lockctl)
# The packages that do more with LENGTH=long or as root. The halves of .ci/run run them a second time.
LONG_OR_ROOT = $(addprefix ./,$(sort $(dir $(shell git grep -lE 'testing.Short|os.Gete?uid' -- '*_test.go' ':!packaging'))))
# ".ci/run system" takes those of the server, and ".ci/run" the others.
LONG_OF_SERVER = $(filter ./cluster/% ./fsm/% ./gate/% ./transport/% ./test/levels/% ./test/placement/%,$(LONG_OR_ROOT))
LONG_OF_OTHERS = $(filter-out $(LONG_OF_SERVER),$(LONG_OR_ROOT))
# by_length returns its first argument if LENGTH is long, and else its second.
by_length = $(if $(filter long,$(LENGTH)),$1,$2)
$(if $(filter short long,$(LENGTH)),,$(error LENGTH is "$(LENGTH)": choose short or long))

.DEFAULT_GOAL := help
# Every target with a plain name is a command.
.PHONY: $(shell sed -n 's/^\([a-z][a-z0-9-]*\):.*/\1/p' $(MAKEFILE_LIST))

# "##@" begins a group of the help, and "##" describes a target in it. "##+" begins a group whose
# targets share one line.
help:
	@awk -F ':.*## ' '/^##[@+] / { printf "%s%s\n", end, substr($$0, 5); isList = /^##\+/; end = "" } \
		/^[a-z0-9-]+:.*## / && isList { printf "%s%s", end ? " " : "  ", $$1; end = "\n" } \
		/^[a-z0-9-]+:.*## / && !isList { printf "  make %-8s %s\n", $$1, $$2 } \
		END { printf "%s", end }' $(MAKEFILE_LIST)
	@printf '\nThe Makefile describes each target, and docs/TESTING.md when to run it.\n'

##@ Build and try

build: ## build bin/lockd and bin/lockctl, which run on any Linux
	@mkdir -p bin
	$(GO) build -o bin/ ./cmd/lockd
	$(GO) build -o bin/ -tags urfave_cli_no_docs ./cmd/lockctl

install: ## as root, after "make build": install the service (undo: make uninstall)
	sh packaging/install.sh

uninstall: # as root: remove what "make install" has installed, except for settings and data
	sh packaging/uninstall.sh

cluster: ## start three nodes on this machine (PORT_BASE=7500: other ports)
	@scripts/local-cluster.sh up $(if $(PORT_BASE),--port-base $(PORT_BASE))
	@env -i LOCKD_ADDR=$$(scripts/local-cluster.sh addr) bin/lockctl status
	@printf '\nTry these:\n'
	@printf '  %s\n' \
		$(if $(PORT_BASE),"export LOCKD_ADDR=$$(scripts/local-cluster.sh addr)") \
		"curl -s --json '{\"ref\":\"prod/web\",\"ttl\":\"1m\"}' $$(scripts/local-cluster.sh addr | cut -d, -f2)/v1/locks/acquire" \
		"bin/lockctl why prod/web" \
		"bin/lockctl run prod/api --reason 'trying it' -- sh -c 'echo holding \$$LOCKD_REF with token \$$LOCKD_FENCE'"
	@printf '\nscripts/local-cluster.sh down stops the cluster.\n'
	@printf 'See the locks at %s/\n' "$$(scripts/local-cluster.sh addr | cut -d, -f2)"

demo: ## show what happens to locks when nodes fail, with explanations
	@scripts/demo.sh

clean: ## stop the local cluster and remove everything that was built
	@if [ -d local-cluster ]; then scripts/local-cluster.sh down --purge; fi
	rm -rf bin build dist coverage.out

##@ Before you send a change

# Some packages mostly wait, so one more than the number of cores keeps the cores busy.
test: TEST += -p $(shell expr $$(getconf _NPROCESSORS_ONLN) + 1)
test: LENGTH = short
test: ## run the tests that need only Go (LENGTH=long: slow ones, too)
	$(TEST) $(call by_length,,-short) $$($(GO) list $(PACKAGES) | grep -v -x -F $(patsubst %,-e $(shell $(GO) list -m)/test/%,$(SUITES)))

lint: ## run the linters of all languages, and govulncheck
	@unformatted=$$(gofmt -l $(filter-out build/,$(wildcard */))) || exit 1; \
		if [ -n "$$unformatted" ]; then echo "gofmt -w these:"; echo "$$unformatted"; exit 1; fi
	@set -ex; staticcheck=$$($(GO) -C test/tools tool -n staticcheck); \
		for module in $(MODULES); do (cd $$module; $(GO) vet ./...; "$$staticcheck" ./...); done
	$(TEST) ./internal/archtest
	scripts/lint/run.sh
	scripts/vulncheck.sh

compat: ## compare the names that users see with test/compat/testdata/names.txt
	$(NEED_TOOLS)
	$(TEST) ./test/compat $(COMPATFLAGS)

deps: ## install the tools of all suites on Debian (SUITE=e2e: of one); it starts no service
	@scripts/deps install $(SUITE)

##+ Suites of ".ci/run" and ".ci/run system"

e2e: LENGTH = short
e2e: ## test real nodes, lockctl and the Go client, and run the examples of the manual (LENGTH=long: every wrong step and crash, as root)
	$(WANT_TOOLS)
	$(TEST_AT_LENGTH) -p 1 -parallel 4 $(call by_length,-timeout 1h) -skip 'TestTheRecipesWork|TestOpenTofu|FromAGitURL' \
		$(addprefix ./test/,e2e lockctl badnode sdk)

bench-check: ## compare the allocations of the hot paths with bench/check/baseline.txt
	cd bench && $(GO) run ./check

browser: ## test the web page in Chromium (LOCKD_SCREENSHOTS=DIR keeps pictures)
	$(NEED_TOOLS)
	cd test/tools/browser && $(TEST) -exec ./own-network.sh .

operations: ## run every command of docs/OPERATIONS.md, and upgrades under load (root, 5 minutes)
	$(NEED_TOOLS)
	$(TEST) -parallel 6 -run TestOperations ./test/fault

recipes: ## run docs/recipes (Ansible, sshd, databases, adb, HAProxy, nginx and Spring from Debian, OpenTofu from conda-forge) and clients generated from openapi.yaml
	$(WANT_TOOLS)
	PATH="$$PATH:/usr/sbin:$(CURDIR)/build/tofu/bin" $(TEST) -v -run 'TestTheRecipesWork|TestOpenTofu' ./test/lockctl
	cd test/tools/generated && $(TEST) .

clients: LENGTH = short
clients: ## run the same scenarios against the clients for Go, Python, TypeScript and Java (LENGTH=long: more faults; SEED=N: others)
	$(NEED_TOOLS)
	test/clients/install.sh "$(CURDIR)/build/clients"
	cd test/clients && LOCKD_DRIVERS="$(CURDIR)/build/clients" $(TEST_AT_LENGTH) -parallel 4 -timeout 1h $(if $(SEED),-seed $(SEED))
	$(TEST) -run FromAGitURL ./test/sdk

certificates: ## call nodes with each kind of certificate from curl, Chromium, nginx, the JDK and all clients
	$(NEED_TOOLS)
	test/clients/install.sh "$(CURDIR)/build/clients"
	cd test/clients && LOCKD_DRIVERS="$(CURDIR)/build/clients" LOCKD_TEST_ALL_CALLERS=1 $(TEST) -timeout 30m \
		-run TestTheCertificateDepends

java: ## build the Java client with Maven from Debian's packages, and run its JUnit tests
	$(NEED_TOOLS)
	$(GO) build -o build/java/ ./cmd/lockd
	rm -rf clients/java/target
	cd clients/java && PATH="$(CURDIR)/build/java:$$PATH" MAVEN_OPTS=-XX:TieredStopAtLevel=1 mvn -B -o \
		-Dmaven.repo.local=/usr/share/maven-repo -Dmaven.compiler.failOnWarning -Dlockd.required package

packages: ## test the release, the packages, the image, the manifests, and the manual's crontabs and units (root)
	$(NEED_TOOLS)
	cd packaging && LOCKD_DEBIAN="$$(../scripts/build-debian root)" $(TEST) -parallel 6

bench-test: LENGTH = short
bench-test: ## test the benchmark program itself (LENGTH=long: also its clients of other services, against real servers)
	$(call by_length,$(WANT_TOOLS))
	$(call by_length,$(MAKE) -s build && $(BUILD_ETCD))
	cd bench && $(TEST) $(call by_length,-p 1 ./...,$$($(GO) list -e -find ./... | grep -v /bench/peers))

##+ Long suites. Those two run them with LENGTH=short.

sim: ## run the simulation for an hour (SOAK=4h for more; SEED=N: the first seed)
	$(call by_length,LOCKD_SIM_SEEDS=1000000 LOCKD_SIM_TIME=$(SOAK)) $(if $(SEED),LOCKD_SIM_FIRST=$(SEED)) \
		$(TEST) $(call by_length,-v -timeout 0) ./test/sim

virtual: ## run real Raft nodes with faults for 100 hours of virtual time (SEED=N: the first seed)
	$(TEST) ./test/virtual $(call by_length,-v -timeout 0 -hours 100) $(if $(SEED),-first $(SEED))

fault: ## cut, delay, pause and kill real nodes (root, 25 minutes)
	$(NEED_TOOLS)
	$(TEST_AT_LENGTH) $(call by_length,-v -timeout 40m) -skip TestOperations ./test/fault

jobs: ## cancel, pause and kill real jobs, and judge by what they write (Linux, 11 minutes; SEED=N: another order)
	$(NEED_TOOLS)
	$(TEST_AT_LENGTH) $(call by_length,-v) ./test/jobs $(if $(SEED),-seed $(SEED))

interop: ## run today's clients and lockctl against the last release, and its tests against today's build (CASE=REGEXP: some)
	$(NEED_TOOLS)
	test/clients/install.sh "$(CURDIR)/build/clients" --if-changed
	LOCKD_DRIVERS="$(CURDIR)/build/clients" $(TEST_AT_LENGTH) $(call by_length,-timeout 3h) ./test/interop $(if $(CASE),-case '$(CASE)')

disk: ## run every disk fault, and 40 power cuts of all nodes (root)
	$(NEED_TOOLS)
	cd test/tools/forgetful && $(TEST) ./...
	$(TEST_AT_LENGTH) $(call by_length,-v -timeout 30m) ./test/disk

slow: ## print what slow disks, stalls, pauses and long links cost, beside etcd (root, 20 minutes; ROW=fsync-2s: one row)
	$(WANT_TOOLS)
	$(call by_length,$(BUILD_ETCD) $(if $(NO_SKIPS),,|| echo 'The rows of etcd will be skipped.'))
	$(TEST_AT_LENGTH) $(call by_length,-v -timeout 1h,-parallel 8) $(if $(ROW),-run 'TestRows/$(ROW)') ./test/slow

attack: ## measure what other clients notice of all attacks (Linux, over half an hour; ATTACK=typical: fewer)
	$(TEST_AT_LENGTH) $(call by_length,-v -timeout 3h -run TestEvery) ./test/attack -attacks $(ATTACK)

load: ## run 200 000 acquires and releases against nodes with the race detector (LOAD=N for another number)
	$(TEST_AT_LENGTH) -v -timeout 30m ./test/load $(if $(LOAD),-operations $(LOAD))

##+ Long suites that both leave out

race: ## run race-packages and race-suites (90 CPU minutes)
	@$(MAKE) race-packages
	@$(MAKE) race-suites

race-packages: ## run all tests of the packages with the race detector
	$(subst $@,race,$(WANT_TOOLS))
	@$(MAKE) test LENGTH=long $(WITH_RACE)

race-suites: ## run the short suites with the race detector
	$(subst $@,race,$(WANT_TOOLS))
	@$(MAKE) e2e sim virtual slow fault disk attack load LENGTH=short $(WITH_RACE)

versions: ## test each client on its oldest and the newest language version, and NSwag (micromamba; VERSIONS=newest: one step)
	$(NEED_TOOLS)
	test/clients/versions.sh $(VERSIONS)

mutants: ## check that tests catch deliberate faults in the files changed since main (SINCE=COMMIT, MUTANTS=all or names, JOBS=2)
	$(WANT_TOOLS)
	$(GO) run ./test/mutants $(if $(SINCE),-since '$(SINCE)') $(if $(JOBS),-jobs $(JOBS)) $(MUTANTS)

search: ## try every short sequence of moves on the lock table (10 CPU minutes)
	$(TEST) -v -run TestSearch ./gate -search.full

fuzz: ## run every fuzz test for FUZZTIME (30s)
	@folders=$$($(GO) list -f '{{.Dir}}' ./...) && echo "$$folders" | while read -r folder; do \
		for target in $$(sed -n 's/^func \(Fuzz[A-Za-z0-9_]*\)(.*/\1/p' "$$folder"/*_test.go 2>/dev/null); do \
			echo "== $$target ($$folder)"; \
			(cd "$$folder" && $(GO) test -run '^$$' -fuzz "^$$target\$$" -fuzztime $(FUZZTIME) -fuzzminimizetime 100x .) || exit 1; \
		done; \
	done

##+ Measure

bench: build ## measure three nodes: cycles, hand-offs, memory, failover
	cd bench && $(GO) run . -lockd ../bin/lockd $(BENCHFLAGS)

bench-clients: build ## compare each client with the usual peer of its language; writes docs/bench (15 minutes)
	$(NEED_TOOLS)
	$(BUILD_ETCD)
	bench/peers/callers/build.sh
	cd bench/peers && $(GO) build -o ../../bin/peers/peers .
	cd bench/peers && ../../bin/peers/peers -peers etcd,zookeeper,consul -workloads C1,C2,J1,J5 -clients 1,64,1024 \
		-seconds 1.5 -java-warm-up 60s -title 'The speed of the clients' -markdown ../../docs/bench/clients.md $(PEERSFLAGS)

compare-clients: ## print what got worse in the clients since the last release (root, 20 minutes; OLD=VERSION, NEW=VERSION: other builds; CASE=REGEXP: some cells)
	$(NEED_TOOLS)
	test/clients/install.sh "$(CURDIR)/build/clients" --if-changed
	cd test/clients && LOCKD_DRIVERS="$(CURDIR)/build/clients" $(TEST) -timeout 3h \
		-run 'TestNothingIsWorse/($(CASE))' -old '$(OLD)' -new '$(NEW)'

compare-speed: ## time each command, route and view on 100 and 10 000 names, beside the last release (OLD='0.9.0 0.10.0': others; CASE=REGEXP: some rows)
	$(NEED_TOOLS)
	cd test/tools/browser && $(TEST) -run TestTheOldReleasesBuild -old '$(OLD)'
	cd test/tools/browser && $(TEST) -timeout 1h -exec ./own-network.sh -run TestNoFeatureIsSlower -old '$(OLD)' -rows '$(CASE)'

bench-peers: build ## compare lockd with etcd, ZooKeeper and Redis (22 minutes)
	$(NEED_TOOLS) || echo "Without them, run: make bench-peers PEERSFLAGS='-peers etcd'"
	$(BUILD_ETCD)
	cd bench/peers && $(GO) run . $(PEERSFLAGS)

bench-baseline: ## renew bench/check/baseline.txt
	cd bench && $(GO) run ./check -update

##+ Release and document

release-check: ## run the suites of a minor release, and resume where it stopped (root; SUITE=patch, everything, or names)
	@scripts/release-check run $(SUITE)

vulncheck: VULN_STRICT = 1
vulncheck: ## fail if the programs, built with RELEASE_GO, reach a vulnerability in the newest database
	GOTOOLCHAIN=$(RELEASE_GO) VULNDB=latest VULN_STRICT=$(VULN_STRICT) scripts/vulncheck.sh

compat-record: ## rewrite the list of "make compat"; a name that it loses needs an entry in the changelog
	@$(MAKE) -s compat COMPATFLAGS='-run TestTheListHasExactlyTheOfferedNames -record'

pin: ## write what the released levels do into test/levels, with the code of each level's first release (SEEDS=N: compare in more logs, from SEED on)
	$(TEST) -v ./test/levels -pin $(if $(SEEDS),-seeds $(SEEDS) -timeout 2h) $(if $(SEED),-first $(SEED))

version:
	@echo $(VERSION)

dist: ## build a release in dist: archives, .deb, .rpm, images, wheel, npm tarball, jar, SBOMs and checksums
	$(if $(SKIP_CLIENTS),,$(GET_TOOLS) || { echo 'To leave out the packages of the clients, run: make dist SKIP_CLIENTS=1'; exit 1; })
	rm -rf dist
	cd packaging && $(GO) run . -version $(VERSION) $(if $(SKIP_CLIENTS),-skip-clients) $(PLATFORMS)
	@ls dist

image: ## build the container image, and the programs' packages, for this machine alone
	@$(MAKE) -s dist SKIP_CLIENTS=1 PLATFORMS=linux/$$($(GO) env GOARCH)

docs: ## write the documentation as a site with a search, to build/docs
	$(GET_TOOLS)
	/usr/bin/python3 -m sphinx -q -E -W --keep-going -c docs -d build/doctrees . build/docs
	@echo '<meta http-equiv="refresh" content="0; url=docs/README.html">' >build/docs/index.html
	@echo 'Open build/docs/index.html in a browser.'

reference: ## write the tables in docs/reference again, from the code
	LOCKD_WRITE_REFERENCE=1 $(GO) test -count=1 -run TestReference ./test/manual ./cmd/lockd ./cmd/lockd/internal/config

man: ## write the manual pages of lockctl to build/man/man1
	$(GO) run ./cmd/lockctl man build/man/man1
	@echo 'Read one with: man -M build/man lockctl-run'
