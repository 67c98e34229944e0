package main

import (
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"strconv"
	"strings"
	"time"

	"lockd/bench/lockd"
	"lockd/bench/rounds"
	"lockd/bench/system"
	"lockd/bench/workload"
)

const (
	maxRounds  = 100
	maxTimeout = 6 * time.Hour
)

type options struct {
	plan    rounds.Plan
	timeout time.Duration
	json    bool
}

// numbers is a flag with comma-separated numbers.
type numbers struct{ list *[]int }

func (n numbers) String() string {
	if n.list == nil {
		return ""
	}
	var words []string
	for _, v := range *n.list {
		words = append(words, strconv.Itoa(v))
	}
	return strings.Join(words, ",")
}

func (n numbers) Set(text string) error {
	var list []int
	for word := range strings.SplitSeq(text, ",") {
		v, err := strconv.Atoi(strings.TrimSpace(word))
		if err != nil {
			return fmt.Errorf("%q is not a number", word)
		}
		list = append(list, v)
	}
	*n.list = list
	return nil
}

func parse(args []string, stderr io.Writer) (*options, error) {
	o := &options{plan: rounds.Plan{Config: workload.DefaultConfig()}}
	c := &o.plan.Config
	flags := flag.NewFlagSet("bench", flag.ContinueOnError)
	flags.SetOutput(stderr)
	flags.Usage = func() { usage(flags, stderr) }
	ids := flags.String("workloads", "W1,W2,W7", "comma-separated `IDs`, or all")
	flags.IntVar(&o.plan.Rounds, "repeat", 3, "`rounds`; tables show medians over them")
	flags.DurationVar(&c.Duration, "duration", c.Duration, "measured `time` of each setting of W1 to W4, W9 and W10")
	flags.DurationVar(&c.WarmUp, "warm-up", c.WarmUp, "`time` before the measurement")
	flags.Var(numbers{&c.Clients}, "clients", "`numbers` of clients of W1, W3 and W4")
	flags.Var(numbers{&c.InFlight}, "in-flight", "`numbers` of clients of W1-stream")
	flags.Var(numbers{&c.Waiters}, "waiters", "`numbers` of clients that wait for the lock of W2")
	flags.IntVar(&c.Held, "held", c.Held, "locks of W5")
	flags.IntVar(&c.Large, "large", c.Large, "locks of W9 to W11")
	flags.IntVar(&c.Expiries, "expiries", c.Expiries, "`number` of holders that W6 kills")
	flags.DurationVar(&c.TTL, "ttl", c.TTL, "`TTL` of the sessions of W6")
	flags.IntVar(&c.Kills, "kills", c.Kills, "leaders killed in each round of W7")
	flags.IntVar(&c.KillClients, "kill-clients", c.KillClients, "clients of W7")
	flags.IntVar(&c.Sessions, "sessions", c.Sessions, "live sessions of W8")
	flags.DurationVar(&c.SessionTTL, "session-ttl", c.SessionTTL, "TTL of the sessions of W8")
	flags.DurationVar(&c.Renew, "renew", c.Renew, "how often each session of W8 is renewed")
	flags.StringVar((*string)(&c.Through), "nodes", string(c.Through), "`nodes` that clients talk to: all, leader or followers")
	path := flags.String("lockd", "../bin/lockd", "lockd `binary`")
	stream := flags.Bool("stream", false, "all clients of a node share one stream, and W8 renews one session at a time; otherwise each client has an HTTP connection")
	user := flags.Bool("user", false, "all clients send the token of one user")
	nodeArgs := flags.String("node-args", "", "additional `arguments` of every node, separated by spaces")
	format := flags.String("o", "table", "output: table or json")
	flags.DurationVar(&o.timeout, "timeout", 30*time.Minute, "stop after this `time`")
	flags.StringVar(&o.plan.Dir, "dir", os.TempDir(), "`directory` for the files, on the disk to be measured")
	flags.BoolVar(&o.plan.Keep, "keep", false, "keep the files of a service after a failure")
	flags.IntVar(&o.plan.Port, "port-base", 0, "first loopback `port`; 0 finds free ones")
	if err := flags.Parse(args); err != nil {
		return nil, err
	}
	if flags.NArg() > 0 {
		return nil, fmt.Errorf("unexpected argument %q: bench takes flags only", flags.Arg(0))
	}
	return o, o.validate(*ids, *format, lockd.Driver{Path: *path, Args: strings.Fields(*nodeArgs), Stream: *stream, User: *user})
}

func (o *options) validate(ids, format string, driver lockd.Driver) (err error) {
	switch format {
	case "table":
	case "json":
		o.json = true
	default:
		return fmt.Errorf("-o %s: table or json", format)
	}
	if o.plan.Rounds < 1 || o.plan.Rounds > maxRounds {
		return fmt.Errorf("-repeat %d: 1 to %d", o.plan.Rounds, maxRounds)
	}
	if o.timeout <= 0 || o.timeout > maxTimeout {
		return fmt.Errorf("-timeout %v: more than 0, at most %v", o.timeout, maxTimeout)
	}
	if o.plan.Port < 0 || o.plan.Port > 65_000 {
		return fmt.Errorf("-port-base %d: 1 to 65000, or 0", o.plan.Port)
	}
	workloads := workload.All()
	if ids != "all" {
		if workloads, err = workload.Choose(strings.Split(ids, ",")); err != nil {
			return fmt.Errorf("-workloads %s: %w", ids, err)
		}
	}
	for _, w := range workloads {
		o.plan.Steps = append(o.plan.Steps, rounds.Step{Workload: w, Drivers: []system.Driver{driver}})
	}
	return errors.Join(o.plan.Config.Validate(), driver.Check())
}

func usage(flags *flag.FlagSet, stderr io.Writer) {
	fmt.Fprintln(stderr, "usage: bench [flags]\n\nWorkloads:")
	for _, w := range workload.All() {
		fmt.Fprintf(stderr, "  %-4s %s\n", w.ID, w.Title)
	}
	fmt.Fprintln(stderr, "\nFlags:")
	flags.PrintDefaults()
}
