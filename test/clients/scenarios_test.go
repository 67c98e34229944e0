package clients

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"lockd/api"
	"lockd/client"
	"lockd/internal/chans"
	"lockd/test/badnode"
	"lockd/test/real"
)

var scenarios = []struct {
	name string
	run  func(*trial)
	// closed asks for a cluster with TLS and users.
	closed bool
}{
	{name: "waits for slow disks, and keeps the lock meanwhile", run: waitsForSlowDisks},
	{name: "runs the example in docs/clients", run: runsExample},
	{name: "waits in line and hands out the token", run: waitsInLine},
	{name: "waits for one log entry, and takes three", run: takesFewEntries},
	{name: "modes, trees, slots, latest and min_hold", run: passesOptions},
	{name: "admits a limit of holders, below a tree lock too", run: limitsReferences},
	{name: "admits a limit of shared holders that would wait", run: limitsSharedLocks},
	{name: "locks any free references of a pool", run: locksFromPool},
	{name: "selects resources by their labels", run: selectsResources},
	{name: "leaves nothing of a cancelled wait for a pool", run: cancelsPoolRequest},
	{name: "does not queue again after its removal", run: staysRemoved},
	{name: "goes first, and passes a tree lock", run: goesFirstAndThrough},
	{name: "reports freezes, and passes them as a hotfix or a nested run", run: passesFreezes},
	{name: "outwaits any timed freeze", run: outwaitsFreezes},
	{name: "leaves a failure kept if its retry gives up", run: leavesFailureKept},
	{name: "tells of a failure, and keeps the lock after it", run: tellsAndKeepsFailures},
	{name: "tells only the type of an error", run: tellsOnlyTheTypeOfAnError},
	{name: "repeats no secret in an address", run: repeatsNoSecretInAnAddress},
	{name: "reports a success only for a success", run: reportsOutcomes},
	{name: "states the outcome in each release", run: statesOutcomes},
	{name: "takes no plain release, close or exit for a success", run: claimsNoSuccess},
	{name: "lets the first release decide", run: letsFirstReleaseDecide},
	{name: "reports no success for a lock that it gives back by itself", run: reportsNoOutcomeOfItsOwn},
	{name: "lifts a kept failure only after a retry that succeeds", run: liftsFailureAfterRetry},
	{name: "releases after an error or a cancelled wait", run: alwaysReleases},
	{name: "keeps a lock beyond its TTL, until it dies", run: keepsAlive},
	{name: "has a TTL of 1 minute, and renews it every 5 s", run: renewsDefaultTTL},
	{name: "reports a break, a release from elsewhere and a closed session at once", run: reportsLosses},
	{name: "reports a break without a stream", run: reportsWithoutStream},
	{name: "reports a cut network before the lock is free", run: stopsInTime},
	{name: "knows of the loss after a pause", run: noticesPause},
	{name: "keeps lock and place when leaders die or hang", run: survivesLeaders},
	{name: "threads exclude each other while leaders die", run: func(x *trial) { excludesUnderKills(x, 4) }},
	{name: "a crowd takes turns while leaders die", run: func(x *trial) { excludesUnderKills(x, 48) }},
	{name: "outlasts slow handshakes with few connections", run: outlastsSlowHandshakes, closed: true},
	{name: "finds the nodes that return beside one that hangs", run: findsNodesBesideOneThatHangs},
	{name: "repeats a command exactly once", run: repeatsOnce},
	{name: "uses the leader only while it is busy", run: usesLeaderWhileBusy},
	{name: "leaves a far follower only while it loops", run: leavesFarFollowerWhileLooping},
	{name: "stays at its node as a standby", run: staysAtItsNodeAsAStandby},
	{name: "passes over bad nodes", run: passesBadNodes},
	{name: "passes over a node that hangs behind a name for all", run: usesOneNameForAll},
	{name: "obeys HTTP_PROXY", run: obeysProxyVariables},
	{name: "obeys HTTPS_PROXY", run: obeysProxyVariables, closed: true},
	{name: "reads credentials, also rotated ones", run: readsCredentials, closed: true},
	{name: "says that its token has expired", run: saysThatItsTokenHasExpired, closed: true},
	{name: "keeps a lock with the new CA and addresses in its files", run: rereadsFiles, closed: true},
	{name: "keeps a lock through a key rotation and later restarts", run: outlivesKeyRotation, closed: true},
	{name: "trusts an intermediate CA without its root", run: trustsIntermediateCA, closed: true},
	{name: "reads UTF-8 with a byte order mark and any line ends", run: readsUTF8, closed: true},
	{name: "refuses files in other encodings", run: refusesOtherEncodings, closed: true},
	{name: "refuses files above 4 MiB", run: refusesLargeFiles, closed: true},
	{name: "learns the voters, and outlives the node that it was given", run: learnsVoters, closed: true},
	{name: "learns nothing through a proxy, or beside one", run: keepsToProxy, closed: true},
	{name: "learns nothing if it trusts another CA", run: keepsToAddressesWithOtherCA, closed: true},
	{name: "learns nothing without TLS", run: keepsToAddressesWithoutTLS},
	{name: "runs no work under a released or lost lock", run: refusesDeadLocks},
	{name: "keeps the threads of one run apart", run: keepsThreadsOfOneRunApart},
	{name: "refuses a second call of a run that clashes with the first", run: refusesClashesOfOneRun},
	{name: "spares the first call of a run if the second gets no response", run: sparesFirstCall},
	{name: "refuses a deadlock across the calls of a run", run: refusesDeadlockAcrossCalls},
	{name: "keeps the processes of one run apart", run: keepsDuplicateProcessesApart},
	{name: "keeps the client objects of one run apart", run: keepsClientObjectsApart},
	{name: "spares the original when it gives up a duplicate", run: sparesOriginal},
	{name: "waits for its own former session", run: waitsForFormerSession},
	{name: "blocks the name of a broken lock until its block exits", run: waitsForBrokenHolder},
	{name: "lets go of a broken lock beside its other locks", run: letsGoBesideOtherLocks},
	{name: "upgrades a lock", run: upgrades},
	{name: "keeps a lock whose upgrade is refused", run: survivesRefusedUpgrade},
	{name: "withdraws a cancelled upgrade", run: cancelsUpgrade},
	{name: "keeps a lock whose upgrade is granted without a response", run: survivesUnansweredUpgrade},
	{name: "keeps the locks of a run whose reservation fails", run: survivesFailedReservation},
	{name: "passes on a refusal above the cluster's level", run: passesOnLevelRefusal},
	{name: "keeps its time limit without a quorum", run: limitsWaitWithoutQuorum},
	{name: "keeps its time limit if all nodes are silent", run: limitsWaitInSilence},
	{name: "keeps its time limit if all nodes are down", run: limitsWaitWithoutNodes},
	{name: "tries a lock through a failover", run: triesThroughFailover},
	{name: "counts an outage from its start", run: countsOutageFromStart},
	{name: "skips machines that are off when it starts", run: skipsMachinesThatAreOff},
	{name: "leaves a silent node while it waits", run: leavesSilentNode},
	{name: "refuses wrong values by name", run: checksValues},
	{name: "keeps a lock beside a crowd of waiters", run: keepsLockInCrowd},
	{name: "serves a crowd over a stream, beside waiting requests", run: streamsCrowd},
	{name: "keeps a lock when files run out", run: keepsLockWithoutFiles},
	{name: "says whether this process was too late", run: blamesTheRightSide},
	{name: "explains a refusal", run: explainsRefusals},
	{name: "tells who holds a name", run: tellsHolders},
	{name: "releases everything when it is closed", run: closes},
	{name: "releases 500 locks at exit", run: releasesAtExit},
	{name: "leaks nothing if it is not closed", run: leaksNothing},
}

func runsExample(x *trial) {
	x.command = strings.Fields(strings.Replace(strings.Join(x.command, " "), "driver", "example", 1))
	x.start(job{}).want("writing with token 1")
}

func waitsInLine(x *trial) {
	first := x.start(job{Reason: "Größe ✓"})
	first.want("held 1 0 -")
	x.start(job{Wait: new(0.0)}).want("refused occupied")
	x.start(job{Wait: new(0.3)}).want("refused occupied")
	x.start(job{Names: []string{"../up"}}).want("refused invalid_.*")
	second := x.start(job{})
	if holder := x.await(1, 1).Holders[0]; holder.Reason != "Größe ✓" || holder.Client.PID == 0 {
		x.Errorf("the holder is shown as %+v", holder)
	}
	first.tell("release").want("released")
	first.want("exit")
	second.want("held 2 0 -")
}

func passesOptions(x *trial) {
	x.hold(job{Names: []string{"prod"}, Shared: true, Tree: true})
	x.hold(job{Names: []string{"/prod//db/", "cafe\u0301"}, Shared: true}).tell("release").want("released")
	older := x.start(job{Latest: true})
	x.await(0, 1)
	x.start(job{Latest: true})
	older.want("refused superseded")
	x.start(job{Limit: 2}).want(`held \d 0 -`)
	second := x.start(job{Limit: 2, MinHold: 300})
	second.want(`held \d 1 -`)
	second.tell("release").want("released")
	x.start(job{Limit: 2, Wait: new(0.0)}).want("refused occupied")
}

func alwaysReleases(x *trial) {
	holder, waiter := x.hold(job{}), x.start(job{})
	x.await(1, 1)
	waiter.signal(os.Interrupt)
	waiter.want("cancelled")
	x.await(1, 0)
	holder.tell("throw").want("thrown")
	x.await(0, 0)
	if sessions, err := x.admin.SessionList(x.Context(), client.Page{}); err != nil || len(sessions.Sessions) > 0 {
		x.Errorf("sessions are left: %+v, %v", sessions, err)
	}
}

func keepsAlive(x *trial) {
	holder := x.hold(job{TTL: 3})
	x.start(job{TTL: 3, Wait: new(6.0)}).want("refused occupied")
	holder.tell("check").want("valid 1")
	holder.signal(os.Kill)
	x.start(job{}).want("held 2 0 expired")
}

func renewsDefaultTTL(x *trial) {
	keepalives := make(chan time.Time, 16)
	x.useProxy(func(node http.Handler, w http.ResponseWriter, r *http.Request) {
		if strings.HasSuffix(r.URL.Path, "/keepalive") {
			chans.TrySend(keepalives, time.Now())
		}
		withoutStream(node, w, r)
	})
	x.console().do(step{Do: "lock", Config: options{"ttl": nil}}).want("held .*")
	list, err := x.admin.SessionList(x.Context(), client.Page{})
	x.must(err)
	if len(list.Sessions) != 1 || list.Sessions[0].TTLMS != time.Minute.Milliseconds() {
		x.Fatalf("the sessions are %+v, want one with a TTL of 1 minute", list.Sessions)
	}
	first := fromProxy(x, keepalives)
	if gap := fromProxy(x, keepalives).Sub(first); (gap - keepalivePeriod).Abs() > 2*time.Second {
		x.Errorf("the keepalives are %v apart, want %v", gap, keepalivePeriod)
	}
}

func (x *trial) breakLock() {
	_, err := x.admin.LockBreak(x.Context(), api.LockBreak{Ref: name, Token: x.await(1, 0).Holders[0].Token, Reason: "test"})
	x.must(err)
}

func reportsLosses(x *trial) {
	const atOnce = keepalivePeriod / 2 // so that the first keepalive comes too late to tell the client
	former := x.hold(job{Run: "r"})
	release := api.LockRelease{Ref: name, RunID: "r", Token: x.await(1, 0).Holders[0].Token}
	_, err := x.admin.LockRelease(x.Context(), release)
	x.must(err)
	former.wantBy(time.Now(), atOnce, "lost")
	holder := x.hold(job{Run: "r"})
	former.tell("release").want("lost")
	_, err = x.admin.SessionClose(x.Context(), x.await(1, 0).Holders[0].Session)
	x.must(err)
	holder.wantBy(time.Now(), atOnce, "lost")

	holder = x.hold(job{LockDelay: 60})
	x.start(job{Wait: new(1.0)}).want("refused occupied") // the holder's stream is open by now
	x.breakLock()
	holder.wantBy(time.Now(), atOnce, "lost")
	holder.tell("check").want("lost")
	x.start(job{Wait: new(0.0)}).want("refused occupied")
}

// withoutStream is a proxy that does not pass on upgrades.
func withoutStream(node http.Handler, w http.ResponseWriter, r *http.Request) {
	r.Header.Del("Upgrade")
	node.ServeHTTP(w, r)
}

func reportsWithoutStream(x *trial) {
	x.useProxy(withoutStream)
	holder := x.hold(job{TTL: 4})
	x.breakLock()
	holder.want("lost")
	holder.tell("release").want("lost")
	holder = x.hold(job{})
	x.breakLock()
	holder.tell("release").want("lost")
}

// stopsInTime delivers the last answer late. A client that counts its lease from the answer stops too late.
func stopsInTime(x *trial) {
	var keepalives atomic.Int32
	x.useProxy(func(node http.Handler, w http.ResponseWriter, r *http.Request) {
		switch {
		case !strings.HasSuffix(r.URL.Path, "/keepalive"):
			withoutStream(node, w, r)
		case keepalives.Add(1) == 1:
			node.ServeHTTP(w, r)
			<-time.After(1500 * time.Millisecond) // the answer stays in the server's buffer
		default:
			<-x.Context().Done()
		}
	})
	x.hold(job{TTL: 10}).want("lost")
	if state, err := x.admin.LockGet(x.Context(), name); err != nil || len(state.Holders) != 1 {
		x.Errorf("the lock was free before its holder knew: %v", err)
	}
}

func noticesPause(x *trial) {
	x.useProxy(withoutStream)
	holder, waiter := x.hold(job{TTL: 3}), x.start(job{TTL: 3})
	x.await(1, 1)
	waiter.signal(syscall.SIGSTOP)
	holder.signal(syscall.SIGSTOP)
	x.await(0, 0)
	holder.tell("check").signal(syscall.SIGCONT)
	holder.want("lost")
	waiter.signal(syscall.SIGCONT)
	waiter.want("held .*") // in a new session, even if the old one had got the lock
	waiter.tell("check").want(fmt.Sprint("valid ", x.await(1, 0).Holders[0].Token))
}

func (x *trial) killLeader() {
	leader := x.Leader()
	leader.Kill()
	x.Leader()
	leader.Start()
	x.AwaitReady(leader)
}

func survivesLeaders(x *trial) {
	holder, second := x.hold(job{TTL: 12}), x.start(job{TTL: 12})
	x.await(1, 1)
	third := x.start(job{TTL: 12})
	x.await(1, 2)
	x.killLeader()
	hung := x.Leader()
	hung.Signal(syscall.SIGSTOP)
	defer hung.Signal(syscall.SIGCONT)
	x.start(job{Wait: new(13.0)}).want("refused occupied")
	holder.tell("release").want("released")
	second.want("held 2 0 -")
	second.tell("release").want("released")
	third.want("held 3 0 -")
}

// excludesUnderKills wants every token once and in order: a gap would be a grant that no worker got.
func excludesUnderKills(x *trial, workers int) {
	d := x.start(job{Workers: workers})
	for token := 1; ; token++ {
		switch line := d.next(); {
		case line == "released":
			x.await(0, 0)
			return
		case line != fmt.Sprint("in ", token):
			x.Fatalf("the driver says %q, want token %d", line, token)
		}
		d.want(fmt.Sprint("out ", token))
		if token == 100 || token == 200 {
			x.killLeader()
		} else if token == 300 {
			d.tell("stop")
		}
	}
}

// repeatsOnce loses the first answer to each command. A release that is applied twice reports a lost lock.
func repeatsOnce(x *trial) {
	var seen sync.Map
	x.useProxy(func(node http.Handler, w http.ResponseWriter, r *http.Request) {
		if _, isRepeat := seen.Swap(r.URL.Path, true); !isRepeat && r.Method != http.MethodGet {
			node.ServeHTTP(httptest.NewRecorder(), r)
			panic(http.ErrAbortHandler)
		}
		withoutStream(node, w, r)
	})
	d := x.start(job{})
	d.want("held 1 0 -")
	d.tell("release").want("released")
	x.await(0, 0)
}

// waitsForSlowDisks delays each command for longer than the TTL, than an attempt at a silent node,
// and than a release that no node works on. The session's answer comes after its first lease is over.
func waitsForSlowDisks(x *trial) {
	const ttl, delay = 4, 5500 * time.Millisecond
	var seen sync.Map
	x.env = append(x.env, "LOCKD_ADDR="+badnode.SlowDisks(func(command *http.Request) {
		if _, isCopy := seen.Swap(command.URL.Path, true); isCopy {
			x.Errorf("%s was sent again", command.URL.Path)
		}
		if command.Method != http.MethodDelete {
			<-time.After(delay)
		}
	})(x.T, x.Leader().URL))
	d := x.hold(job{TTL: ttl, Wait: new(0.0)})
	d.tell("release").want("released")
	d.want("exit")
	history, err := x.admin.History(x.Context(), api.Name{Ref: name})
	if x.must(err); len(history.Endings) != 1 || history.Endings[0].End != "released" {
		x.Errorf("the history is %+v", history)
	}
}

func passesBadNodes(x *trial) {
	authority := filepath.Join(x.TempDir(), "ca.pem")
	x.must(os.WriteFile(authority, badnode.Authority(), 0o600))
	for kinds := range slices.Chunk(badnode.Kinds(), 4) {
		var started []*driver
		for _, kind := range kinds {
			addresses := kind.Start(x.T, x.Nodes[0].URL) + "," + x.lateLink(x.Nodes[1])
			x.env = append(x.env, "LOCKD_CACERT="+authority, "LOCKD_ADDR="+addresses)
			started = append(started, x.start(job{Names: []string{kind.Name}}).tell("release"))
		}
		for _, d := range started {
			d.want("held .*")
			d.want("released")
		}
	}
}

func readsCredentials(x *trial) {
	file := filepath.Join(x.TempDir(), "ci.lockd")
	var own api.Credentials
	x.must(api.Unmarshal([]byte(real.Credentials()), &own))
	write := func(credentials *api.Credentials, err error) string {
		x.must(err)
		credentials.CA = own.CA // a node with --tls-cert does not know its authority
		text, err := api.Marshal(credentials)
		x.must(errors.Join(err, os.WriteFile(file, text, 0o600)))
		return string(text)
	}
	content := write(x.admin.UserAdd(x.Context(), "ci", "lock prod"))
	x.env = append(x.env, "LOCKD_ADDR=", "LOCKD_CREDENTIALS="+content)
	x.start(job{Names: []string{"test"}}).want("refused forbidden")
	x.env = append(x.env, "LOCKD_CREDENTIALS="+file)
	holder := x.hold(job{})
	x.breakLock()
	holder.want("lost")
	holder.tell("release").want("lost")

	holder = x.hold(job{})
	write(x.admin.UserRotate(x.Context(), "ci", true))
	holder.tell("release").want("released")
	x.await(0, 0)
	x.env = append(x.env, "LOCKD_CREDENTIALS="+content)
	x.start(job{}).want("refused unauthenticated")

	x.must(os.WriteFile(file, badnode.Authority(), 0o600))
	x.env = append(x.env, "LOCKD_CACERT="+file)
	x.start(job{}).want("failed .*")
	x.env = append(x.env, "LOCKD_ADDR=http://lockd.invalid:7410")
	x.start(job{}).want("failed .*could read the token.*")
	x.env = append(x.env, "LOCKD_CREDENTIALS="+content[:len(content)/2])
	x.start(job{}).want("failed .*cut off.*")
}

func TestAForkedPythonProcessLeavesItsParentsLockAlone(t *testing.T) {
	needDrivers(t)
	t.Parallel()
	x := newTrial(t, []string{python, "-uc", `
import lockd, os, sys
client = lockd.Client(ttl=300)
with client.lock("parent") as lock:
    if os.fork() == 0:
        client.lock("prod/db")  # never released
        try:
            sys.exit(lock.token)
        except lockd.LockLost:
            sys.exit(0)
    print("child", os.wait()[1])
print("released")`}, false)
	d := x.start(job{})
	d.want("child 0")
	d.want("released")
	x.await(0, 0)
}

func TestNodeReleasesAForgottenLockAndExits(t *testing.T) {
	needDrivers(t)
	t.Parallel()
	x := newTrial(t, []string{"node", "--input-type=module", "-e", `
import { Client } from "lockd";
await new Client({ ttlMs: 300000 }).lock("prod/db");
setTimeout(() => console.log("held on"), 500);`}, false)
	x.hold(job{}).want("exit")
	x.await(0, 0)
}
