package service

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"lockd/api"
	"lockd/client"
	"lockd/gate"
	"lockd/internal/chans"
)

const (
	// restartKey is the lock under which nodes restart one after the other.
	restartKey = "lockd/restart"
	// The wait for a node's turn, and again the wait until it is back, may take restartPatience and
	// restartSyncs fsyncs. One restart takes about 20, and four other nodes may come first.
	restartPatience = time.Minute
	restartSyncs    = 90
	// requestTimeout limits a request that is sent only once.
	requestTimeout = 10 * time.Second
	// releaseSyncs is how many fsyncs the release of restartKey may take, beyond requestTimeout.
	releaseSyncs = 10
	// maxRestartSync bounds the time of an fsync in those sums.
	maxRestartSync = 2 * time.Second
	// restartMargin is how much longer than both waits the lock lasts. Its holder cannot renew it
	// through a node that is down.
	restartMargin = 30 * time.Second
	restartPoll   = 200 * time.Millisecond
	// trialAge is longer than a node reuses the result of its last look at its files and ports.
	trialAge = 1100 * time.Millisecond
	// maxRestartLag is how many entries a member may be behind and still count.
	maxRestartLag = 1000
	// maxRestartContact is how long ago it may have heard from the leader, which sends every 250 ms.
	maxRestartContact = time.Second
)

// ErrNotRestarted says that the node's turn did not come in time.
var ErrNotRestarted = errors.New("not restarted, and the old process is still running")

// statusAdvice follows a wait for a leader.
const statusAdvice = "'lockctl status' says what is wrong, and what to do"

// Restart restarts the node at socket, once the others can go on without it. It returns nil when the node
// serves again, and reports on Stdout for what it waits. systemd restarts the node if isService is true.
// Otherwise the node restarts itself.
//
// It also waits while new connections would fail. checkCertificate judges the certificate with which the node
// will start. If it is nil, the running node does.
func (s *Service) Restart(ctx context.Context, socket string, isService bool, checkCertificate func() error) error {
	node, err := connect(socket)
	if err != nil {
		return err
	}
	run, fsync := "restart-"+rand.Text(), time.Duration(0)
	asking, cancel := context.WithTimeout(ctx, requestTimeout)
	if status, err := node.Status(asking); err == nil { // takeTurn reports a node that does not answer
		if err := checkLevel(status); err != nil {
			cancel()
			return errors.Join(fmt.Errorf("%w: %w", ErrNotRestarted, err), node.Close(ctx))
		}
		fsync = slowestSync(status)
		if status.Leader == nil { // the first attempt returns only when there is one, or the time is up
			fmt.Fprintln(s.Stdout, "Waiting: this node knows no leader;", statusAdvice)
		}
	}
	cancel()
	patience := restartPatience + restartSyncs*fsync
	defer func() {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), requestTimeout+releaseSyncs*fsync)
		defer cancel()
		_, _ = node.KeyRelease(ctx, api.KeyRelease{Key: restartKey, RunID: run}) // or it expires
		_ = node.Close(ctx)
	}()
	take := func(ctx context.Context) error {
		return takeTurn(ctx, node, run, 2*patience+restartMargin, checkCertificate)
	}
	freshAt := time.Now().Add(trialAge)
	var before *api.Activity
	if err := retry(ctx, s.Stdout, patience, func(ctx context.Context) (err error) {
		mayBeOld := time.Now().Before(freshAt) // the operator may just have changed a file
		err = take(ctx)
		if err == nil && mayBeOld {
			chans.Sleep(ctx, time.Until(freshAt))
			err = take(ctx)
		}
		if err != nil {
			return err
		}
		before, err = node.Activity(ctx)
		return err
	}); err != nil {
		return fmt.Errorf("%w: %w", ErrNotRestarted, err)
	}
	if isService {
		err = s.systemctl("restart")
	} else {
		_, err = node.Restart(ctx)
	}
	if err != nil {
		return err
	}
	isBack := func(ctx context.Context) error { return checkBack(ctx, node, before.Since) }
	if err := retry(ctx, s.Stdout, patience, isBack); err != nil {
		return fmt.Errorf("the node is not back: read its log: %w", err)
	}
	_, err = fmt.Fprintln(s.Stdout, "The node has restarted and is serving.")
	return err
}

// checkLevel returns an error if this build cannot serve at the cluster's level. A single node of an earlier release
// has no other way to raise it than to restart.
func checkLevel(s *api.Status) error {
	const stopAll = "stop all nodes, upgrade them together, and start them again"
	isTooOld := func(m api.Member) bool { return m.ID == s.Node && m.MaxLevel < gate.MinLevel }
	switch {
	case s.Level > gate.MaxLevel:
		return fmt.Errorf("the cluster is at level %d, and this release knows only level %d; install the version "+
			"that the node runs", s.Level, gate.MaxLevel)
	case s.Level >= gate.MinLevel, s.CatchingUp:
		return nil
	case !slices.ContainsFunc(s.Members, isTooOld):
		return fmt.Errorf("the cluster is at level %d, and this release needs level %d; first run "+
			"`lockctl upgrade finish`, or else %s", s.Level, gate.MinLevel, stopAll)
	case len(s.Members) > 1:
		return errors.New("the nodes run a release before 0.10.0, beside which this one cannot run; " + stopAll)
	}
	return nil
}

// slowestSync returns the longest time of an fsync among the members, up to maxRestartSync.
func slowestSync(s *api.Status) (slowest time.Duration) {
	for _, m := range s.Members {
		slowest = max(slowest, time.Duration(m.FsyncMS)*time.Millisecond)
	}
	return min(slowest, maxRestartSync)
}

// retry repeats attempt for the time patience, and prints for what it waits.
func retry(ctx context.Context, stdout io.Writer, patience time.Duration, attempt func(context.Context) error) error {
	var last error
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	for {
		err := attempt(ctx)
		if err == nil {
			return nil
		}
		if last == nil || ctx.Err() == nil && err.Error() != last.Error() {
			fmt.Fprintln(stdout, "Waiting:", err)
			last = err
		}
		if !chans.Sleep(ctx, restartPoll) {
			return last
		}
	}
}

// takeTurn returns nil if the run holds restartKey, and the others can go on without the node.
func takeTurn(
	ctx context.Context, node *client.Client, run string, ttl time.Duration, checkCertificate func() error,
) error {
	_, err := node.KeyAcquire(ctx, api.KeyAcquire{
		Key: restartKey, RunID: run, Limit: 1, TTL: api.Duration(ttl), Reason: "lockd restart",
	})
	if err != nil {
		return explainAcquire(err)
	}
	status, err := statusAfterTrials(ctx, node)
	if err == nil {
		err = checkDispensable(status)
	}
	if err != nil {
		return err
	}
	found := findObstacles(status, checkCertificate == nil)
	if checkCertificate != nil {
		found = append(found, checkCertificate())
	}
	return errors.Join(found...)
}

// explainAcquire says what to do about an error of the acquire of restartKey.
func explainAcquire(err error) error {
	refused, isRefused := errors.AsType[*client.Error](err)
	switch {
	case errors.Is(err, client.ErrOccupied):
		text := fmt.Sprintf("another node is restarting (lockctl why --key %s)", restartKey)
		if isRefused && len(refused.Problem.Holders) > 0 { // a killed restart leaves its hold for minutes
			text += fmt.Sprintf(". Only if no other 'lockd restart' is running on any member: "+
				"lockctl break --key %s --token %d --reason 'restart was killed'",
				restartKey, refused.Problem.Holders[0].Token)
		}
		return errors.New(text)
	case errors.Is(err, client.ErrFrozen): // the node advises a thaw, which a restart does not justify
		return errors.New("the restored cluster grants no locks yet, so restarts cannot take turns; " +
			"until it does, restart one node at a time, as with 'systemctl restart lockd'")
	case errors.Is(err, client.ErrNoLeader):
		return fmt.Errorf("%w\n%s", err, statusAdvice)
	}
	return err
}

// checkDispensable returns an error unless a majority is well without the node. The only voter has no
// others to wait for.
func checkDispensable(s *api.Status) error {
	voters, others := 0, 0
	var unwell []string
	for _, m := range s.Members {
		if m.Suffrage != "voter" {
			continue
		}
		switch voters++; {
		case m.ID == s.Node:
		case isWell(s, &m):
			others++
		case m.StalledMS > 0:
			unwell = append(unwell, m.ID+" (its disk has stalled)")
		default:
			unwell = append(unwell, m.ID)
		}
	}
	if voters > 1 && 2*others <= voters {
		return fmt.Errorf("without %s there would be no majority; down or behind: %s. "+
			"Start lockd where it is stopped, as with 'systemctl start lockd'; 'lockctl status' says more",
			s.Node, strings.Join(unwell, ", "))
	}
	return nil
}

// isWell reports whether the member can acknowledge the next log entry, and is close behind the leader.
func isWell(s *api.Status, m *api.Member) bool {
	follows := m.LastContactMS != nil && *m.LastContactMS < maxRestartContact.Milliseconds()
	return s.Leader != nil && m.IsReady() && m.Term == s.Term && m.AppliedLag <= maxRestartLag &&
		(m.Role == "leader" || m.Role == "follower" && follows)
}

// checkBack returns nil if the node is another process than the one that started at before, and is well.
func checkBack(ctx context.Context, node *client.Client, before time.Time) error {
	now, err := node.Activity(ctx)
	if err != nil {
		return err
	}
	s, err := node.Status(ctx)
	if err != nil {
		return err
	}
	isSelfAndWell := func(m api.Member) bool { return m.ID == s.Node && isWell(s, &m) }
	if now.Since.Equal(before) || !slices.ContainsFunc(s.Members, isSelfAndWell) {
		return errors.New("the node is restarting and catching up")
	}
	return nil
}
