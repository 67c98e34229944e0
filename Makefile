# You need Go and make. The race detector also needs a C compiler.

GO          ?= go
TESTFLAGS   ?= -timeout 20m
LENGTH      ?= long
PACKAGES    = ./...
FUZZTIME    ?= 30s
SOAK        ?= 1h
ATTACK      ?= all
LOAD        ?=
ROW         ?=
SEED        ?=
VERSIONS    ?= oldest newest nswag
BASELINE    ?= main
VERSION     = $(shell sed -n 's/^const Version = "\(.*\)"/\1/p' internal/buildinfo/buildinfo.go)
PLATFORMS   ?= linux/amd64 linux/arm64 darwin/arm64
STATICCHECK = honnef.co/go/tools/cmd/staticcheck@v0.8.2
MAVEN_PLUGINS = /usr/share/maven-repo/org/apache/maven/plugins
MODULES     = $(dir $(wildcard go.mod */go.mod */*/go.mod */*/*/go.mod))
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
TEST  = $(GO) test -vet=off -count=1 $(TESTFLAGS)
SUITE = LOCKD_TEST_LENGTH=$(LENGTH) $(TEST)
WITH_RACE = CGO_ENABLED=1 TESTFLAGS='-race -timeout 40m'
# "make test" runs all packages but these, which have targets of their own.
SUITES = attack badnode clients compat disk e2e fault jobs load sdk sim slow virtual $(call by_length,lockctl)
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
	@LOCKD_ADDR=$$(scripts/local-cluster.sh addr) bin/lockctl status
	@printf '\nTry these:\n'
	@printf '  %s\n' \
		$(if $(PORT_BASE),"export LOCKD_ADDR=$$(scripts/local-cluster.sh addr)") \
		"curl -s --json '{\"ref\":\"prod/web\",\"run_id\":\"me\",\"ttl\":\"1m\"}' $$(scripts/local-cluster.sh addr | cut -d, -f2)/v1/locks/acquire" \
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
	@set -ex; for module in $(MODULES); do $(GO) vet -C $$module ./...; $(GO) run -C $$module $(STATICCHECK) ./...; done
	$(TEST) ./internal/archtest
	scripts/lint/run.sh
	scripts/vulncheck.sh

compat: compat-deps ## check that no promised name, flag, route or metric has gone
	$(TEST) ./test/compat $(COMPATFLAGS)

##+ Suites that CI runs, too. As root on Debian, each installs its tools.

test-long: ## run "make test LENGTH=long" only for the packages that have a short form
	@$(MAKE) -s test LENGTH=long PACKAGES='$(addprefix ./,$(sort $(dir $(shell git grep -lF testing.Short -- '*.go'))))'

e2e: LENGTH = short
e2e: e2e-deps ## test real nodes, lockctl and the Go client, and run the examples of the manual
	$(SUITE) -p 1 -parallel 4 -skip 'TestTheRecipesWork|TestOpenTofu|FromAGitURL' $(addprefix ./test/,e2e lockctl badnode sdk)

bench-check: ## compare the allocations of the hot paths with bench/check/baseline.txt
	cd bench && $(GO) run ./check

browser: browser-deps ## test the web page in Chromium (LOCKD_SCREENSHOTS=DIR keeps pictures)
	cd test/tools/browser && $(TEST) -exec ./own-network.sh .

operations: fault-deps ## run every command of docs/OPERATIONS.md, and upgrades under load (root, 5 minutes)
	@scripts/install-tools.sh curl=curl openssl=openssl setpriv=util-linux useradd=passwd /bin/kill=procps
	$(TEST) -parallel 6 -run TestOperations ./test/fault

recipes: ## run docs/recipes (Ansible, sshd, databases, adb, HAProxy and Spring from Debian, OpenTofu from conda-forge) and clients generated from openapi.yaml
	@$(MAKE) -s http-deps lockctl-deps || echo 'The recipes that need these tools will be skipped.'
	@scripts/install-tools.sh ansible-playbook=ansible-core || echo 'The recipe for Ansible will be skipped.'
	@$(MAKE) -s ssh-deps || echo 'The recipes that need sshd will be skipped.'
	@$(MAKE) -s database-deps || echo 'The recipes for databases will be skipped.'
	@scripts/install-tools.sh adb=adb || echo 'The recipe for adb will be skipped.'
	@scripts/install-tools.sh haproxy=haproxy || echo 'The recipe for HAProxy will be skipped.'
	@$(MAKE) -s java-deps && scripts/install-tools.sh /usr/share/java/spring3-context.jar=libspring-context-java || \
		echo 'The recipe for Spring will be skipped.'
	@test -d build/tofu/plugins || micromamba create -q -y -p "$(CURDIR)/build/tofu" -c conda-forge opentofu terraform-provider-external || \
		echo 'Tests of the recipe for Terraform will be skipped: install micromamba.'
	PATH="$$PATH:/usr/sbin:$(CURDIR)/build/tofu/bin" $(TEST) -v -run 'TestTheRecipesWork|TestOpenTofu' ./test/lockctl
	@scripts/install-tools.sh npm=npm
	cd test/tools/generated && $(TEST) .

clients: drivers ## run the same scenarios against the clients for Go, Python, TypeScript and Java
	cd test/clients && LOCKD_DRIVERS="$(CURDIR)/build/clients" $(TEST) -parallel 4 -timeout 40m
	$(TEST) -run FromAGitURL ./test/sdk

drivers: http-deps java-deps # install the clients and their test programs in build/clients
	@scripts/install-tools.sh npm=npm mypy=mypy /usr/bin/pip3=python3-pip tinyproxy=tinyproxy-bin /usr/bin/gunicorn=gunicorn \
		uwsgi_python3=uwsgi-plugin-python3 $(foreach p,gevent eventlet freezegun pytest,/usr/lib/python3/dist-packages/$p=python3-$p) \
		/usr/lib/python3/dist-packages/nest_asyncio.py=python3-nest-asyncio
	test/clients/install.sh "$(CURDIR)/build/clients"

java: java-deps ## build the Java client with Maven from Debian's packages, and run its JUnit tests
	@scripts/install-tools.sh /usr/share/java/tomcat10-catalina.jar=libtomcat10-java
	$(GO) build -o build/java/ ./cmd/lockd
	rm -rf clients/java/target
	cd clients/java && PATH="$(CURDIR)/build/java:$$PATH" MAVEN_OPTS=-XX:TieredStopAtLevel=1 mvn -B -o \
		-Dmaven.repo.local=/usr/share/maven-repo -Dmaven.compiler.failOnWarning -Dlockd.required package

packages: fault-deps dist-deps debian-deps ## test the release, the packages, the image, the manifests, and the manual's crontabs and units (root)
	@scripts/install-tools.sh systemd-nspawn=systemd-container curl=curl pgrep=procps
	cd packaging && LOCKD_DEBIAN="$(DEBIAN_ROOT)" $(TEST) -parallel 6

bench-test: ## test the benchmark program itself
	cd bench && $(TEST) $$($(GO) list -e -find ./... | grep -v /bench/peers)

##+ Long suites. CI runs them with LENGTH=short.

soak: sim virtual ## run the simulation for an hour (SOAK=4h for more), then 100 hours of virtual time

sim: # the first half of "make soak"
	$(call by_length,LOCKD_SIM_SEEDS=1000000 LOCKD_SIM_TIME=$(SOAK)) $(TEST) $(call by_length,-v -timeout 0) ./test/sim

virtual: # the second half
	$(TEST) ./test/virtual $(call by_length,-v -timeout 0 -hours 100)

fault: fault-deps ## cut, delay, pause and kill real nodes (root, 25 minutes)
	$(SUITE) $(call by_length,-v -timeout 40m) -skip TestOperations ./test/fault

jobs: ssh-deps lockctl-deps ## cancel, pause and kill real jobs, and judge by what they write (Linux, 4 minutes; SEED=N: another order)
	$(SUITE) $(call by_length,-v) ./test/jobs $(if $(SEED),-seed $(SEED))

crowd: drivers ## run many callers on each client, with cancellations and faults (Linux, about 12 minutes; SEED=N: others)
	LOCKD_DRIVERS="$(CURDIR)/build/clients" $(SUITE) -v -parallel 4 -timeout 40m -run TestCrowdSurvivesFaults \
		./test/clients $(if $(SEED),-seed $(SEED))

disk: disk-deps ## run every disk fault, and 40 power cuts of all nodes (root)
	cd test/tools/forgetful && $(TEST) ./...
	$(SUITE) $(call by_length,-v -timeout 30m) ./test/disk

slow: ## print what slow disks, stalls, pauses and long links cost, beside etcd (root, 20 minutes; ROW=fsync-2s: one row)
	@$(MAKE) -s fault-deps || echo 'The rows that pause a disk will be skipped.'
	@$(call by_length,$(MAKE) -s etcd-deps || echo 'The rows of etcd will be skipped.')
	$(SUITE) $(call by_length,-v -timeout 1h,-parallel 8) $(if $(ROW),-run 'TestRows/$(ROW)') ./test/slow

attack: ## measure what other clients notice of all attacks (Linux, 26 minutes; ATTACK=typical: 8)
	$(SUITE) $(call by_length,-v -timeout 3h -run TestEvery) ./test/attack -attacks $(ATTACK)

load: ## run 200 000 acquires and releases against nodes with the race detector (LOAD=N for another number)
	$(SUITE) -v -timeout 30m ./test/load $(if $(LOAD),-operations $(LOAD))

##+ Long suites that CI leaves out

race: test-deps ## run all tests of the packages, and the short suites, with the race detector (30 minutes)
	@$(MAKE) test LENGTH=long $(WITH_RACE)
	@$(MAKE) -o fault-deps -o disk-deps e2e soak slow fault disk attack load LENGTH=short $(WITH_RACE)

versions: http-deps java-deps ## test each client on its oldest and the newest language version, and NSwag (micromamba; VERSIONS=newest: one step)
	@scripts/install-tools.sh npm=npm
	test/clients/versions.sh $(VERSIONS)

members: disk-deps ## kill nodes at each write of init, join and recover, and empty directories in every order (root)
	$(SUITE) -v -parallel 4 -timeout 30m -run 'EachWrite|EmptiedDirectories' ./test/e2e

mutants: test-deps compat-deps ## check that tests catch deliberate faults in the files changed since main (SINCE=COMMIT, MUTANTS=all or names, JOBS=2)
	$(GO) run ./test/mutants $(if $(SINCE),-since '$(SINCE)') $(if $(JOBS),-jobs $(JOBS)) $(MUTANTS)

search: ## try every short sequence of moves on the lock table (5 CPU minutes)
	$(TEST) -v -run TestSearch ./gate -search.full

fuzz: ## run every fuzz test for FUZZTIME (30s)
	@$(GO) list -f '{{.Dir}}' ./... | while read -r folder; do \
		for target in $$(sed -n 's/^func \(Fuzz[A-Za-z0-9_]*\)(.*/\1/p' "$$folder"/*_test.go 2>/dev/null); do \
			echo "== $$target ($$folder)"; \
			(cd "$$folder" && $(GO) test -run '^$$' -fuzz "^$$target\$$" -fuzztime $(FUZZTIME) -fuzzminimizetime 100x .) || exit 1; \
		done; \
	done

##+ Measure

bench: build ## measure three nodes: cycles, hand-offs, memory, failover
	cd bench && $(GO) run . -lockd ../bin/lockd $(BENCHFLAGS)

bench-clients: build bench-clients-deps ## compare each client with an etcd client, in its language if possible; writes docs/bench (7 minutes)
	cd bench/peers && ../../bin/peers/peers -peers etcd -workloads C1,C2,J1 -clients 1,64,1024 -seconds 1.5 -java-warm-up 10s \
		-title 'The speed of the clients' -markdown ../../docs/bench/clients.md $(PEERSFLAGS)

bench-peers: build bench-peers-deps ## compare lockd with etcd, ZooKeeper and Redis; writes docs/bench (22 minutes)
	cd bench/peers && $(GO) run . -markdown ../../docs/bench/peers.md -svg ../../docs/bench/peers.svg $(PEERSFLAGS)

bench-peers-test: build bench-peers-deps ## test the clients of the other services against real servers
	cd bench/peers && $(TEST) -p 1 ./...

margin: ## measure how early lockctl run stops its command when a lock is lost (80 s)
	$(SUITE) -v -run TestWhatALostLock ./test/lockctl

bench-baseline: ## renew bench/check/baseline.txt
	cd bench && $(GO) run ./check -update

##+ Release and document

compat-record: ## add what is new to the lists of "make compat"; it refuses if something has gone
	@$(MAKE) -s compat COMPATFLAGS='-run TestNothingHasGone -record $(BASELINE) $(if $(TREE),-tree $(abspath $(TREE)))'

pin: ## write what the released levels do into test/levels, with each release's own code (SEEDS=N: compare in more logs)
	$(TEST) -v ./test/levels -pin $(if $(SEEDS),-seeds $(SEEDS))

version:
	@echo $(VERSION)

dist: $(if $(SKIP_CLIENTS),,dist-deps) ## build a release in dist: archives, .deb, .rpm, images, wheel, npm tarball, jar, SBOMs and checksums
	rm -rf dist
	cd packaging && $(GO) run . -version $(VERSION) $(if $(SKIP_CLIENTS),-skip-clients) $(PLATFORMS)
	@ls dist

image: ## build the container image, and the programs' packages, for this machine alone
	@$(MAKE) -s dist SKIP_CLIENTS=1 PLATFORMS=linux/$$($(GO) env GOARCH)

docs: ## write the documentation as a site with a search, to build/docs
	@/usr/bin/python3 -c 'import furo, myst_parser' 2>/dev/null || scripts/install-tools.sh furo=furo myst_parser=python3-myst-parser
	/usr/bin/python3 -m sphinx -q -E -W --keep-going -c docs -d build/doctrees . build/docs
	@echo '<meta http-equiv="refresh" content="0; url=docs/README.html">' >build/docs/index.html
	@echo 'Open build/docs/index.html in a browser.'

reference: ## write the tables in docs/reference again, from the code
	LOCKD_WRITE_REFERENCE=1 $(GO) test -count=1 -run TestReference ./test/manual ./cmd/lockd ./cmd/lockd/internal/config

man: ## write the manual pages of lockctl to build/man/man1
	$(GO) run ./cmd/lockctl man build/man/man1
	@echo 'Read one with: man -M build/man lockctl-run'

# These targets install tools for the ones above. The help does not list them.

test-deps: e2e-deps
	@$(MAKE) -s fault-deps || echo 'The tests that need network namespaces will be skipped.'

e2e-deps:
	@$(MAKE) -s http-deps || echo 'Programs in docs/HTTP.md will be skipped.'
	@$(MAKE) -s lockctl-deps || echo 'The tests of lockctl that need these tools will be skipped.'
	@$(MAKE) -s ssh-deps || echo 'The tests over ssh will be skipped.'
	@$(MAKE) -s metrics-deps || echo 'The tests of the alerts will be skipped.'
	@$(MAKE) -s disk-deps || echo 'The tests that need a failing disk will be skipped.'

bench-peers-deps: etcd-deps
	@scripts/install-tools.sh /usr/share/java/zookeeper.jar=zookeeper java=default-jre-headless redis-server=redis-server || \
		echo "Without them, run: make bench-peers PEERSFLAGS='-peers etcd'"
	@scripts/install-tools.sh etcdctl=etcd-client /usr/bin/python3=python3 || echo 'The workloads J1, J2 and J4 need them.'

bench-clients-deps: etcd-deps
	@scripts/install-tools.sh etcdctl=etcd-client /usr/bin/python3=python3 npm=npm javac=default-jdk-headless \
		/usr/lib/python3/dist-packages/etcd3=python3-etcd3
	bench/peers/callers/build.sh
	cd bench/peers && $(GO) build -o ../../bin/peers/peers .

browser-deps:
	@scripts/install-tools.sh chromium=chromium ip=iproute2

compat-deps: java-deps
	@scripts/install-tools.sh python3=python3 npm=npm

database-deps:
	@scripts/install-tools.sh $(firstword $(wildcard /usr/lib/postgresql/*/bin/initdb) initdb)=postgresql setpriv=util-linux \
		/usr/sbin/mariadbd=mariadb-server-core mariadb=mariadb-client-core sqlite3=sqlite3

# DEBIAN_ROOT is the system that "make packages" boots. All clones share it. It is built again when these lines change.
# debootstrap fails to order the packages of cron, so apt installs it afterwards.
DEBOOTSTRAP = --variant=minbase --include=systemd,systemd-sysv,rpm,passwd,logrotate --exclude=cron,cron-daemon-common trixie
DEBIAN_TOOLS = cron curl dbus jq libfaketime make procps
DEBIAN_ROOT = /var/cache/lockd-tests/debian
DEBIAN_STAMP = $(DEBIAN_ROOT)/.built-$(firstword $(shell echo $(DEBOOTSTRAP) $(DEBIAN_TOOLS) | cksum))
debian-deps: $(DEBIAN_STAMP)
$(DEBIAN_STAMP):
	@scripts/install-tools.sh debootstrap=debootstrap
	rm -rf --one-file-system $(@D) && install -d -m 700 $(dir $(@D))
	debootstrap $(DEBOOTSTRAP) $(@D) >/dev/null
	DEBIAN_FRONTEND=noninteractive chroot $(@D) apt-get install -qq -y -o Dpkg::Use-Pty=0 \
		--no-install-recommends $(DEBIAN_TOOLS) >/dev/null
	chroot $(@D) apt-get clean
	touch $@

disk-deps:
	@scripts/install-tools.sh strace=strace mkfs.ext4=e2fsprogs e2fsck=e2fsprogs findmnt=util-linux fusermount3=fuse3
	cd test/tools && $(GO) mod download github.com/hanwen/go-fuse/v2

dist-deps:
	@$(MAKE) -s java-deps && scripts/install-tools.sh npm=npm /usr/bin/pip3=python3-pip \
		$$(/usr/bin/python3 -c 'import setuptools, wheel' 2>/dev/null || echo setuptools=python3-setuptools bdist_wheel=python3-wheel) || \
		{ echo 'The packages of the clients need these. To leave them out, run: make dist SKIP_CLIENTS=1'; exit 1; }

etcd-deps:
	@mkdir -p bin/peers
	cd bench/peers/etcdserver && $(GO) build -o ../../../bin/peers/etcd .

fault-deps:
	@scripts/install-tools.sh ip=iproute2 iptables=iptables mkfs.ext4=e2fsprogs fsfreeze=util-linux mount=mount

http-deps:
	@scripts/install-tools.sh curl=curl python3=python3 node=nodejs

java-deps:
	@scripts/install-tools.sh javac=default-jdk-headless mvn=maven /usr/share/java/jackson-core.jar=libjackson2-core-java \
		/usr/share/java/junit-jupiter-engine.jar=junit5 $(MAVEN_PLUGINS)/maven-surefire-plugin=libsurefire-java \
		$(foreach p,compiler resources jar,$(MAVEN_PLUGINS)/maven-$p-plugin=libmaven-$p-plugin-java)

lockctl-deps:
	@scripts/install-tools.sh jq=jq tmux=tmux less=less man=man-db zsh=zsh fish=fish tcsh=tcsh ps=procps script=bsdutils setcap=libcap2-bin

metrics-deps:
	@scripts/install-tools.sh promtool=prometheus

# The tests start their own sshd. The file keeps a newly installed package from opening port 22.
ssh-deps:
	@if [ ! -e /usr/sbin/sshd ] && [ -w /etc/debian_version ]; then mkdir -p /etc/ssh && touch /etc/ssh/sshd_not_to_be_run && \
		echo 'Installing sshd. Its service stays off until you remove /etc/ssh/sshd_not_to_be_run.'; fi
	@scripts/install-tools.sh ssh=openssh-client /usr/sbin/sshd=openssh-server rsync=rsync
