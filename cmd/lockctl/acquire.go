package main

import (
	"cmp"
	"context"
	"math"
	"slices"
	"strings"
	"time"
	"unicode"

	"github.com/urfave/cli/v2"

	"lockd/api"
	"lockd/cmd/lockctl/internal/advice"
	"lockd/cmd/lockctl/internal/exit"
	"lockd/cmd/lockctl/internal/lockenv"
	"lockd/cmd/lockctl/internal/locks"
	"lockd/cmd/lockctl/internal/render"
	"lockd/internal/joblease"
)

// acquirers is a set of the commands that acquire locks.
type acquirers uint8

const (
	inRun acquirers = 1 << iota
	inHold
	inKey  // key acquire
	inLock // lock acquire

	inAll = inRun | inHold | inKey | inLock
)

// An acquireFlag is a flag that says what to acquire, or how. The commands named by in accept it.
type acquireFlag struct {
	in   acquirers
	flag cli.Flag
}

// acquireFlags is the one list of those flags. A flag has several rows if its help differs between
// commands. keyRequest, lockRequest, nameOptions and jobOptions send the values. Package cli changes a flag
// while it parses, so each call returns new ones.
func acquireFlags() []acquireFlag {
	w := []string{"w"}
	return []acquireFlag{
		{inRun, &cli.StringFlag{Name: "run-id", DefaultText: "a new one",
			Usage: "hold the lock as run `ID`, as for a retry"}},
		{inHold, &cli.StringFlag{Name: "run-id", DefaultText: "a new one",
			Usage: "hold it as run `ID`, even if that run already holds it"}},
		{inKey | inLock, &cli.StringFlag{Name: "run-id",
			Usage: "hold it as run `ID`, which must be different in each execution of your script"}},
		{inKey | inLock, &cli.StringFlag{Name: "session",
			Usage: "hold it as long as session `ID` lives (\"lockctl session open\")"}},
		{inRun, &cli.DurationFlag{Name: "ttl", Value: joblease.RunTTL,
			Usage: "free the lock `DURATION` after lockctl was last heard"}},
		{inKey | inLock, &cli.DurationFlag{Name: "ttl",
			Usage: "open a session for it, which ends `DURATION` after the last keepalive"}},
		{inKey | inLock, &cli.BoolFlag{Name: "persistent",
			Usage: "hold it until it is released or broken, even if your script crashes"}},
		{inRun, &cli.DurationFlag{Name: "wait", Aliases: w, Usage: "wait at most `DURATION`",
			DefaultText: "as long as it takes"}},
		{inHold | inKey | inLock, &cli.DurationFlag{Name: "wait", Aliases: w, Usage: "wait at most `DURATION`"}},
		{inRun, &cli.BoolFlag{Name: "latest",
			Usage: "stop waiting when a newer --latest job of this user asks for the lock"}},
		{inRun | inLock, &cli.StringFlag{Name: "build-number",
			Usage: "give up if the lock was ever granted to a build number above `N`"}},
		{inRun | inKey | inLock, &cli.DurationFlag{Name: "min-hold",
			Usage: "keep the name blocked until `DURATION` after the grant, even if released"}},
		{inRun, &cli.BoolFlag{Name: "until-success",
			Usage: "apply --min-hold only if CMD succeeds, so that a failed job runs again"}},
		{inAll, &cli.StringFlag{Name: "reason", Usage: "`TEXT` for people who ask why it is held"}},
		{inAll, &cli.UintFlag{Name: "limit", DefaultText: "1", Usage: "let `N` runs hold it while this one does"}},
		{inRun | inHold | inLock, &cli.UintFlag{Name: "any", DefaultText: "all",
			Usage: "lock only `N` of the references, whichever are free first"}},
		{inRun, &cli.GenericFlag{Name: "where", Value: new(conditionList),
			Usage: "select among the resources below REF that meet `CONDITION`, such as os=ios; repeatable"}},
		{inHold | inLock, whereFlag("select among the resources below REF that meet")},
		{inRun | inHold | inLock, &cli.BoolFlag{Name: "select", Usage: "select among all resources below REF"}},
		{inHold, &cli.DurationFlag{Name: "for", DefaultText: "until it is released",
			Usage: "let the cluster release it `DURATION` after the grant, such as 2h or 3d"}},
		{inHold, &cli.BoolFlag{Name: "extend",
			Usage: "set the expiry of your hold with --for, or remove it without --for"}},
		{inAll, &cli.BoolFlag{Name: "first",
			Usage: "go ahead of the queue; requires --reason and break permission"}},
		{inRun, &cli.StringSliceFlag{Name: "through", KeepSpace: true,
			Usage: "pass the freezes on `REF`; requires --reason and break permission"}},
		{inHold | inLock, &cli.StringSliceFlag{Name: "through", KeepSpace: true,
			Usage: "pass the freezes, the tree lock or the kept hold on `REF`, or your booking of it; " +
				"requires --reason, and break permission unless the tree lock or booking is yours"}},
		{inRun, &cli.DurationFlag{Name: "keep-on-failure",
			Usage: "keep the lock for `DURATION` if CMD fails or the lock expires"}},
		{inRun | inHold | inLock, &cli.BoolFlag{Name: "shared", Usage: "allow other shared locks at the same time"}},
		{inRun, &cli.BoolFlag{Name: "tree", Usage: "lock everything below the reference, too"}},
		{inHold | inLock, &cli.BoolFlag{Name: "tree", Usage: "lock everything below the references, too"}},
	}
}

// flagsOf returns the acquireFlags of a command, followed by its own flags. The flags whose names are
// among the words of first move to the front of the help, in that order.
func flagsOf(command acquirers, first string, own ...cli.Flag) (flags []cli.Flag) {
	for _, row := range acquireFlags() {
		if row.in&command != 0 {
			flags = append(flags, row.flag)
		}
	}
	flags = append(flags, own...)
	order, rank := strings.Fields(first), make(map[cli.Flag]int)
	for _, f := range flags {
		if rank[f] = slices.Index(order, f.Names()[0]); rank[f] < 0 {
			rank[f] = len(order)
		}
	}
	slices.SortStableFunc(flags, func(a, b cli.Flag) int { return cmp.Compare(rank[a], rank[b]) })
	return flags
}

// keyRequest returns the request of "key acquire".
func keyRequest(c *cli.Context, name string) api.KeyAcquire {
	return api.KeyAcquire{
		Key:     name,
		RunID:   c.String("run-id"),
		Session: c.String("session"),
		TTL:     ttlOf(c),
		Wait:    api.Duration(c.Duration("wait")),
		MinHold: api.Duration(c.Duration("min-hold")),
		Reason:  reasonOf(c),
		Limit:   limitOf(c),
		First:   c.Bool("first"),

		Persistent: isPersistent(c),
	}
}

// lockRequest returns the request of "lock acquire" and "hold". A flag that the command lacks counts as zero.
func lockRequest(c *cli.Context, refs []string) api.LockAcquire {
	return api.LockAcquire{
		Refs:    locks.Wants(refs, wantedStrength(c)),
		RunID:   c.String("run-id"),
		Session: c.String("session"),
		TTL:     ttlOf(c),
		Wait:    api.Duration(c.Duration("wait")),
		MinHold: api.Duration(c.Duration("min-hold")),
		Reason:  reasonOf(c),
		Limit:   limitOf(c),

		Persistent: isPersistent(c),
		Attributes: attributesOf(c),
		Extend:     c.Bool("extend"),
		Where:      whereOf(c),
	}
}

// waitingTTL is how long a request for a persistent hold outlives lockctl.
const waitingTTL = 30 * time.Second

func isPersistent(c *cli.Context) bool { return c.Bool("persistent") || c.Command.Name == "hold" }

// ttlOf returns the TTL of the session that the acquire opens, or zero.
func ttlOf(c *cli.Context) api.Duration {
	if isPersistent(c) && c.Duration("wait") > 0 {
		return api.Duration(waitingTTL)
	}
	return api.Duration(c.Duration("ttl"))
}

// attributesOf returns the attributes that the flags ask for.
func attributesOf(c *cli.Context) api.Attributes {
	attributes := api.Attributes{
		Any: uint32(min(c.Uint("any"), math.MaxUint32)), HoldFor: api.Duration(c.Duration("for")),
		First: c.Bool("first"), BuildNumber: buildNumberOf(c),
	}
	attributes.SetThrough(c.StringSlice("through"))
	return attributes
}

// maxHoldFor is the cluster's limit for --for and --keep-on-failure.
const maxHoldFor = 365 * 24 * time.Hour

// maxWait is the cluster's limit for --wait.
const maxWait = 366 * 24 * time.Hour

// checkAcquireFlags refuses the flags of an acquire of refs if they contradict each other.
func checkAcquireFlags(c *cli.Context, refs []string) error {
	switch {
	case c.IsSet("run-id") && c.String("run-id") == "":
		return exit.Usagef("--run-id is empty: set its variable, or leave the flag out")
	case c.IsSet("limit") && c.Bool("shared"):
		return exit.Usagef("choose --limit or --shared, not both: --shared lets any number of runs in")
	case whereOf(c) != nil && (len(refs) > 1 || c.Bool("key") || c.Bool("tree") || c.Bool("extend") || c.Bool("inside")):
		return exit.Usagef("--where and --select take one reference, and no --key, --tree, --extend or --inside")
	case c.Duration("wait") > maxWait:
		return exit.Usagef("--wait %v: choose at most 366d", c.Duration("wait"))
	case c.Bool("first") && reasonOf(c) == "":
		return exit.Usagef("--first needs --reason TEXT, for the waiting jobs")
	}
	return cmp.Or(checkNames(c, refs), checkBuildNumber(c, refs), checkEnds(c), checkThrough(c, refs), checkPool(c, refs))
}

// checkNames refuses names that lock less than they seem to.
func checkNames(c *cli.Context, names []string) error {
	if c.Bool("literal") {
		return nil
	}
	kind, selects := kindOf(c), whereOf(c) != nil
	if strings.HasPrefix(c.Command.HelpName, "lockctl key ") {
		kind = locks.Key
	}
	return advice.CheckNames(func(name string) string {
		isFolder := locks.Clean(name) != "" && (strings.HasSuffix(name, "/") || strings.HasSuffix(name, "/."))
		switch {
		case kind == locks.Key, selects:
		case isFolder && !c.Bool("tree"):
			return "locks nothing below it without --tree"
		case c.IsSet("any") && len(names) == 1 && len(locks.ListWords(name)) > 1 && !strings.Contains(name, "/"):
			return "is one name, not a list"
		}
		return kind.RuleForNew(name)
	}, names...)
}

// checkEnds refuses a time after which the cluster cannot end a hold or a freeze.
func checkEnds(c *cli.Context) error {
	for _, flag := range []string{"for", "keep-on-failure"} {
		if d := c.Duration(flag); c.IsSet(flag) && (d < time.Second || d > maxHoldFor) {
			return exit.Usagef("--%s %v: choose from 1s to 365d", flag, d)
		}
	}
	return nil
}

// checkThrough refuses a --through that cannot let any of the references pass.
func checkThrough(c *cli.Context, refs []string) error {
	reachesDown := c.Bool("tree") || whereOf(c) != nil
	for _, through := range locks.Distinct(c.StringSlice("through")) {
		matters := func(ref string) bool { return locks.Covers(through, ref) || reachesDown && locks.Covers(ref, through) }
		switch {
		case c.Bool("key"):
			return exit.Usagef("--through is for references: no freeze covers a --key")
		case through == "":
			return exit.Usagef("--through needs the reference that is frozen, such as --through prod")
		case reasonOf(c) == "":
			return exit.Usagef("--through needs --reason TEXT, to tell others why this job must pass")
		case !slices.ContainsFunc(locks.Distinct(refs), matters):
			return exit.Usagef("--through %s: %s is not below it", render.Name(through), render.Name(refs[0]))
		}
	}
	return nil
}

// sendAcquire sends ask, nested in the run that this process runs under.
func (a *app) sendAcquire(ctx context.Context, r *request, ask api.LockAcquire, isNewRun bool,
) (got *api.LockAcquired, err error) {
	ask.OuterRunID = a.env.OuterRun(ask.RunID)
	q := &acquisition{request: r, run: ask.RunID, session: ask.Session, isNewRun: isNewRun}
	err = q.send(ctx, func(ctx context.Context) (granted []api.Name, err error) {
		got, err = r.cluster.LockAcquire(ctx, ask)
		if err != nil {
			return nil, err
		}
		for _, l := range got.Locks {
			granted = append(granted, api.Name{Ref: l.Ref})
		}
		return granted, nil
	})
	if err != nil {
		return got, err
	}
	for _, l := range got.Locks {
		if l.Labels != nil {
			advice.SayIfNearlyExcluded(a.out, l.Ref, *l.Labels, ask.Where)
		}
	}
	return got, nil
}

// sendKeyAcquire is sendAcquire for a key.
func (a *app) sendKeyAcquire(ctx context.Context, r *request, ask api.KeyAcquire) (got *api.KeyAcquired, err error) {
	ask.OuterRunID = a.env.OuterRun(ask.RunID)
	q := &acquisition{request: r, run: ask.RunID, session: ask.Session}
	err = q.send(ctx, func(ctx context.Context) (granted []api.Name, err error) {
		got, err = r.cluster.KeyAcquire(ctx, ask)
		return []api.Name{{Key: ask.Key}}, err
	})
	return got, err
}

// wantedStrength returns the mode and the scope that --shared and --tree ask for.
func wantedStrength(c *cli.Context) (w api.LockWant) {
	if c.Bool("shared") {
		w.Mode = api.Shared
	}
	if c.Bool("tree") {
		w.Scope = api.Tree
	}
	return w
}

// limitOf returns --limit. The cluster refuses the largest number.
func limitOf(c *cli.Context) uint32 { return uint32(min(c.Uint("limit"), math.MaxUint32)) }

// avoidOuterLocks returns the names that the run can ask for: all arguments of r, or the rest of a pool.
// It returns an error if an outer run holds what the run needs.
func (a *app) avoidOuterLocks(ctx context.Context, r *request, run string, k locks.Kind) ([]api.LockWant, error) {
	wants := locks.Wants(r.args, wantedStrength(r.Context))
	// The run may ask again for what it holds. Only a job would wait for the "lockctl run" around it (rule 32).
	waitsForOwnJob := a.env.IsJobOf(run) && r.Duration("wait") > 0 && r.Command.Name != "hold"
	mayReenter := slices.Contains(a.env.OuterRuns(), run) && !waitsForOwnJob
	if mayReenter || whereOf(r.Context) != nil {
		return wants, nil
	}
	if err := advice.CheckNoGroup(ctx, r.cluster, r.args, attributesOf(r.Context).Any); err != nil {
		return nil, err
	}
	found, err := a.env.OuterLocks(ctx, r.cluster, k, wants, limitOf(r.Context))
	if err != nil || len(found) == 0 {
		return wants, err
	}
	if rest := lockenv.RestOfPool(r.args, attributesOf(r.Context).Any, found); rest != nil {
		return locks.Wants(rest, wantedStrength(r.Context)), nil
	}
	if r.Command.Name == "hold" {
		return nil, found[0].Refusal("To have it stay held when that run ends, add --run-id " +
			render.Pasteable(found[0].Run))
	}
	return nil, found[0].Refusal("Let that run lock all that the script needs, and leave this command out")
}

// checkPool refuses an --any that the references can never satisfy. With --any N they are a pool, and
// the cluster grants N of them.
func checkPool(c *cli.Context, refs []string) error {
	if n := len(locks.Distinct(refs)); c.Uint("any") > uint(n) && whereOf(c) == nil {
		return exit.Usagef("--any %d: choose at most %d, the number of different references, or add --select to get "+
			"resources below one", c.Uint("any"), n)
	}
	return nil
}

// maxReasonBytes is what the cluster takes.
const maxReasonBytes = 512

// reasonOf returns --reason as one line that fits. A commit message must not stop a job.
func reasonOf(c *cli.Context) string { return oneLine(c.String("reason"), maxReasonBytes) }

// oneLine returns text without control characters, in at most maxBytes.
func oneLine(text string, maxBytes int) string {
	text = strings.ToValidUTF8(text, "?")
	if strings.ContainsFunc(text, unicode.IsControl) {
		text = strings.Join(strings.FieldsFunc(text, unicode.IsControl), " ")
	}
	if len(text) > maxBytes {
		const more = "..."
		text = strings.ToValidUTF8(text[:maxBytes-len(more)], "") + more
	}
	return text
}
