package main

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"lockd/bench/rounds"
	"lockd/bench/workload"
)

const (
	maxRounds  = 100
	maxTimeout = 6 * time.Hour
	maxFsync   = time.Second
	maxFleet   = 100_000
)

type options struct {
	plan          rounds.Plan
	timeout       time.Duration
	markdown, svg string
	title         string
	// ours are the names of lockd's drivers, and versions those of all services.
	ours, versions []string
}

// flagValues are flags that need further checks.
type flagValues struct {
	peers, workloads, clients, lockd, etcd string
	seconds, cores                         float64
	waiters, memoryMiB                     int
	javaWarmUp                             time.Duration
	quick                                  bool

	lockctl, etcdctl, python, pythonPath string
	callers, libraries, consul           string
	fsync                                time.Duration
}

func parse(ctx context.Context, args []string, stderr io.Writer) (*options, error) {
	o := &options{plan: rounds.Plan{Config: workload.DefaultConfig(), Progress: stderr}}
	c := &o.plan.Config
	w := &flagValues{}
	flags := flag.NewFlagSet("peers", flag.ContinueOnError)
	flags.SetOutput(stderr)
	flags.StringVar(&w.peers, "peers", "etcd,zookeeper,redis", "comma-separated `services` beside lockd, or none")
	flags.StringVar(&w.workloads, "workloads", "W1s,W2,W3,W4,W5,W6,W7",
		"comma-separated `IDs`; W1 is W1s without sessions")
	flags.StringVar(&w.clients, "clients", "1,16,64,256,1024", "`numbers` of clients of C1, W1s and W1")
	flags.IntVar(&w.waiters, "waiters", 64, "clients of C2, W2, W3 and W4")
	flags.Float64Var(&w.seconds, "seconds", 1.5,
		"measured time of each setting of C1, C2, W1 to W4 and the jobs")
	flags.DurationVar(&w.javaWarmUp, "java-warm-up", 5*time.Second,
		"warm-up of each Java process, in which it compiles its code")
	flags.IntVar(&o.plan.Rounds, "repeat", 3, "`rounds`; figures are medians over them")
	flags.BoolVar(&w.quick, "quick", false, "one short round with fewer settings: under 4 minutes, and figures to match")
	flags.IntVar(&c.Held, "held", 50_000, "locks of W5, which is in the first round only")
	flags.IntVar(&c.Expiries, "expiries", 6, "holders that vanish in each round of W6")
	flags.DurationVar(&c.TTL, "ttl", 4*time.Second, "`TTL` of their sessions; ZooKeeper's minimum is 4s")
	flags.IntVar(&c.Kills, "kills", 2, "leaders killed in each round of W7")
	flags.IntVar(&c.KillClients, "kill-clients", 16, "clients of W7")
	flags.IntVar(&c.Fleet, "fleet", c.Fleet, "clients of F1 and F2, which report the worst figures of all rounds")
	flags.DurationVar(&c.FleetTTL, "fleet-ttl", c.FleetTTL,
		"their `TTL`; the calm phase takes two TTLs, and each fault a little more than one")
	flags.IntVar(&w.memoryMiB, "fleet-memory", 256, "GOMEMLIMIT of each node in F1 and F2, in `MiB`")
	flags.Float64Var(&w.cores, "fleet-cpu", 0, "`cores` of each node in F1 and F2, such as 0.25 (root; default: no limit)")
	flags.Func("fleet-faults", "`faults` of F1, of kill, silence, outage (root) and restart (default: all but outage)",
		func(list string) error {
			c.FleetFaults = strings.Split(list, ",")
			return nil
		})
	flags.StringVar(&w.lockd, "lockd", "../../bin/lockd", "lockd `binary`")
	flags.StringVar(&w.etcd, "etcd", "../../bin/peers/etcd", "etcd `binary`")
	flags.StringVar(&w.consul, "consul", "../../build/consul/bin/consul", "consul `binary`, for C1")
	flags.StringVar(&w.lockctl, "lockctl", "", "lockctl `binary` (default: the one beside -lockd)")
	flags.StringVar(&w.etcdctl, "etcdctl", "etcdctl", "etcdctl `binary`")
	flags.StringVar(&w.python, "python", "/usr/bin/python3", "`interpreter` of C1, J2 and J4, version 3.11 or later")
	flags.StringVar(&w.pythonPath, "python-path", "../../clients/python", "`directory` that contains the package lockd")
	flags.StringVar(&w.callers, "callers", "../../build/.callers", "`directory` with the programs of C1 and C2")
	flags.StringVar(&w.libraries, "libraries", "", "comma-separated `names` of the rows of C1 and C2 (default: all)")
	flags.DurationVar(&w.fsync, "fsync", 40*time.Millisecond, "`delay` of the slow disk of J1 to J5; 0 omits it")
	flags.StringVar(&o.markdown, "markdown", "", "`file` for the tables, beside standard output")
	flags.StringVar(&o.title, "title", "The limits of the servers", "`heading` of that file")
	flags.StringVar(&o.svg, "svg", "", "`file` for the chart")
	flags.DurationVar(&o.timeout, "timeout", 40*time.Minute, "stop after this `time`")
	flags.StringVar(&o.plan.Dir, "dir", os.TempDir(), "`directory` for the files, on the disk to be measured")
	flags.BoolVar(&o.plan.Keep, "keep", false, "keep the files of a service after a failure")
	flags.IntVar(&o.plan.Port, "port-base", 0, "first loopback `port`; 0 finds free ones")
	flags.Usage = func() { usage(flags, stderr) }
	if err := flags.Parse(args); err != nil {
		return nil, err
	}
	if flags.NArg() > 0 {
		return nil, fmt.Errorf("unexpected argument %q: peers takes flags only", flags.Arg(0))
	}
	if w.quick {
		w.shorten(o, flags)
	}
	return o, o.validate(ctx, w)
}

// shorten shortens everything that no flag sets.
func (w *flagValues) shorten(o *options, flags *flag.FlagSet) {
	given := make(map[string]bool)
	flags.Visit(func(f *flag.Flag) { given[f.Name] = true })
	c := &o.plan.Config
	for name, shorten := range map[string]func(){
		"clients": func() { w.clients = "1,64,1024" },
		"seconds": func() { w.seconds = 0.6 },
		"repeat":  func() { o.plan.Rounds = 1 },
		"held":    func() { c.Held = 5_000 },
		// Not enough, but long for a quick run.
		"java-warm-up": func() { w.javaWarmUp = 3 * time.Second },
		"expiries":     func() { c.Expiries = 3 },
		"kills":        func() { c.Kills = 1 },
	} {
		if !given[name] {
			shorten()
		}
	}
}

// settle checks the options together.
func (o *options) validate(ctx context.Context, w *flagValues) error {
	c := &o.plan.Config
	switch {
	case o.plan.Rounds < 1 || o.plan.Rounds > maxRounds:
		return fmt.Errorf("-repeat %d: 1 to %d", o.plan.Rounds, maxRounds)
	case o.timeout <= 0 || o.timeout > maxTimeout:
		return fmt.Errorf("-timeout %v: more than 0, at most %v", o.timeout, maxTimeout)
	case w.fsync < 0 || w.fsync > maxFsync:
		return fmt.Errorf("-fsync %v: 0 to %v", w.fsync, maxFsync)
	case c.Fleet < 1 || c.Fleet > maxFleet:
		return fmt.Errorf("-fleet %d: 1 to %d", c.Fleet, maxFleet)
	case c.FleetTTL < time.Second:
		return fmt.Errorf("-fleet-ttl %v: at least 1s", c.FleetTTL)
	case w.cores != 0 && !(w.cores >= 0.01):
		return fmt.Errorf("-fleet-cpu %v: at least 0.01", w.cores)
	case w.memoryMiB < 1:
		return fmt.Errorf("-fleet-memory %d: at least 1 MiB", w.memoryMiB)
	}
	clients, err := numbers(w.clients)
	if err != nil {
		return fmt.Errorf("-clients %s: %w", w.clients, err)
	}
	c.Clients, c.Waiters = clients, []int{w.waiters}
	c.Duration = time.Duration(w.seconds * float64(time.Second))
	c.WarmUp = c.Duration / 3
	if err := c.Validate(); err != nil {
		return err
	}
	w.lockctl = cmp.Or(w.lockctl, filepath.Join(filepath.Dir(w.lockd), "lockctl"))
	c.Python, c.PythonPath = w.python, w.pythonPath
	chosen, err := workload.Choose(strings.Split(w.workloads, ","))
	if err != nil {
		return fmt.Errorf("-workloads %s: %w", w.workloads, err)
	}
	all, err := setups(w, chosen)
	if err != nil {
		return err
	}
	for _, one := range all {
		if one.ours && !slices.Contains(o.ours, one.driver.Name()) {
			o.ours = append(o.ours, one.driver.Name())
		}
	}
	if o.versions = versions(ctx, w); w.quick {
		o.versions = append(o.versions, "NOTE: a quick run to check that everything works; do not use its figures")
	}
	return o.steps(w, chosen, all)
}

// steps adds a step for each workload, with the services that it compares.
func (o *options) steps(w *flagValues, chosen []workload.Workload, all []setup) error {
	for _, workload := range chosen {
		step := rounds.Step{Workload: workload}
		for _, one := range all {
			if one.includes(workload.ID) {
				step.Drivers = append(step.Drivers, one.driver)
			}
		}
		switch workload.ID {
		case "W3", "W4":
			step.Clients = []int{w.waiters}
		case "W5":
			step.Rounds = 1
		}
		if len(step.Drivers) == 0 {
			return errors.New("-workloads " + workload.ID + ": the services cannot be compared by it")
		}
		o.plan.Steps = append(o.plan.Steps, step)
	}
	return nil
}

func numbers(text string) (list []int, err error) {
	for word := range strings.SplitSeq(text, ",") {
		n, err := strconv.Atoi(strings.TrimSpace(word))
		if err != nil {
			return nil, fmt.Errorf("%q is not a number", word)
		}
		list = append(list, n)
	}
	return list, nil
}

func usage(flags *flag.FlagSet, stderr io.Writer) {
	fmt.Fprintln(stderr, "usage: peers [flags]\n\nWorkloads:")
	for _, w := range slices.Concat(workload.Callers(), workload.All(), workload.Jobs(), workload.Fleets()) {
		fmt.Fprintf(stderr, "  %-4s %s\n", w.ID, w.Title)
	}
	fmt.Fprintln(stderr, "\nFlags:")
	flags.PrintDefaults()
}
