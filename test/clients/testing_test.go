package clients

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"lockd/api"
	"lockd/client"
	"lockd/client/clienttest"
	"lockd/test/real"
)

// userOfHelpers is a trial without a cluster, for a user whose variables name the production cluster.
func userOfHelpers(t *testing.T) *trial {
	needDrivers(t)
	t.Parallel()
	return &trial{T: t, env: []string{
		"PATH=" + string(binaries) + ":" + os.Getenv("PATH"), "PYTHONPATH=" + filepath.Join(drivers, "site"),
		"LOCKD_ADDR=http://127.0.0.1:1", "LOCKD_CREDENTIALS=production.lockd", "LOCKD_NAME=Wrong",
	}}
}

func TestAGoProgramCanBeTested(t *testing.T) {
	needDrivers(t)
	t.Setenv("PATH", string(binaries))
	t.Setenv("LOCKD_CREDENTIALS", "production.lockd")
	node := clienttest.Start(t)
	if _, err := node.Client().Lock(t.Context(), name); err != nil {
		t.Fatal(err)
	}
	if _, err := node.Client().TryLock(t.Context(), name); !errors.Is(err, client.ErrOccupied) {
		t.Errorf("the second client gets %v", err)
	}
	node.Stop()
	if _, err := node.Client().TryLock(t.Context(), name); !errors.Is(err, client.ErrUnavailable) {
		t.Errorf("after Stop, a client gets %v", err)
	}
}

func TestAGoProgramCanTestALoss(t *testing.T) {
	needDrivers(t)
	t.Setenv("PATH", string(binaries))
	node := clienttest.Start(t)
	holder := node.Client()
	guard, err := holder.Lock(t.Context(), name)
	if err != nil {
		t.Fatal(err)
	}
	request := api.LockBreak{Ref: name, Token: guard.Token(), Reason: "test"}
	if _, err := node.Client().LockBreak(t.Context(), request); err != nil {
		t.Fatal(err)
	}
	<-guard.Context().Done()
	if err := guard.Err(); !errors.Is(err, client.ErrLost) {
		t.Errorf("after a break, the guard reports %v", err)
	}
	if _, err := holder.TryLock(t.Context(), name); !errors.Is(err, client.ErrOccupied) {
		t.Errorf("before the release of a broken lock, the client gets %v", err)
	}
	if err := guard.Release(t.Context()); !errors.Is(err, client.ErrLost) {
		t.Errorf("the release of a broken lock gets %v", err)
	}
	if _, err := holder.TryLock(t.Context(), name); err != nil {
		t.Errorf("after the release of a broken lock, the client gets %v", err)
	}
}

func TestAPythonProgramCanBeTested(t *testing.T) {
	const pytest = `timeout 120 "$1" -B -m pytest -p no:cacheprovider test_program.py`
	if out := userOfHelpers(t).shell("testdata/python", pytest, python); !strings.Contains(out, " 5 passed in ") {
		t.Error(out)
	}
}

func TestANodeProgramCanBeTested(t *testing.T) {
	for _, args := range []string{"require before", "require after", "import before", "import after"} {
		t.Run(args, func(t *testing.T) {
			out := userOfHelpers(t).shell(filepath.Join(drivers, nodeProject), "timeout 60 node --no-warnings clock.cjs "+args)
			if out != "ok\n" {
				t.Error(out)
			}
		})
	}
}

func TestANodeProgramCanTestALoss(t *testing.T) {
	out := userOfHelpers(t).shell(filepath.Join(drivers, nodeProject), `timeout 60 node --input-type=module -e '
		import { once } from "node:events";
		import { Client, LockLost, startTestNode } from "lockd";
		const node = await startTestNode();
		const client = new Client();
		const lock = await client.lock("prod/db");
		const body = JSON.stringify({ ref: "prod/db", token: lock.token, reason: "test" });
		await fetch(node.url + "/v1/locks/break", { method: "POST", headers: { "Content-Type": "application/json" }, body });
		if (!lock.signal.aborted) await once(lock.signal, "abort");
		console.log(lock.signal.reason instanceof LockLost, (await client.lock("prod/db")).token);
		await client.close();
		await node.stop();'`)
	if out != "true 2\n" {
		t.Error(out)
	}
}

func TestNodeWarnsOfADroppedLock(t *testing.T) {
	x := nodeTrial(t, "")
	out := x.shell(filepath.Join(drivers, nodeProject), `timeout 40 node --expose-gc --input-type=module -e '
		const client = new (await import("lockd")).Client(), busy = await client.lock("busy");
		await (await client.lock("released")).release();
		await Promise.all([client.lock("other"), client.lock("busy", { waitMs: 1000 })]).catch(() => {});
		const collector = setInterval(gc, 50);
		await new Promise((resolve) => process.on("warning", resolve));
		clearInterval(collector);
		console.log("holders", (await client.holders("other")).length, busy.token)'`)
	if strings.Count(out, "garbage collected") != 1 || !strings.Contains(out, ": other\n") ||
		!strings.Contains(out, "holders 1 1") {
		t.Error(out)
	}
}

// The commands are those of the manual.
func TestPipAndNpmInstallFromAGitURL(t *testing.T) {
	x := nodeTrial(t, "")
	out := x.shell(t.TempDir(), `python=$2; mkdir lockd.git app
		git -C "$1" ls-files -co --exclude-standard package.json .gitignore clients docs/clients go.mod |
			tar -C "$1" -cT - | tar -C lockd.git -x
		git -C lockd.git init -q; git -C lockd.git add .; git -C lockd.git -c user.name=a -c user.email=a@b commit -qm all
		manual() { sed -n "s|https://git.example.com/team|file://$PWD/..|; s|COMMIT|$(git -C ../lockd.git rev-parse HEAD)|
			/^$1 install .*git+/p" ../lockd.git/docs/clients/*.md; }
		pip() { "$python" -m pip "$@" -q --root-user-action ignore --no-index --no-build-isolation --target .; }
		cd app; echo {} >package.json; eval "$(manual npm; manual pip)"
		node -e 'new (require("lockd").Client)().lock("a").then((lock) => console.log("token", lock.token))'
		node --input-type=module -e 'import { Client } from "lockd"; console.log("token", (await new Client().lock("b")).token)'
		PYTHONPATH= python3 -c 'import lockd; print("token", (lock := lockd.Client().lock("c")).token)'`, real.Root(), python)
	if !strings.HasSuffix(out, "token 1\ntoken 2\ntoken 3\n") {
		t.Error(out)
	}
}
