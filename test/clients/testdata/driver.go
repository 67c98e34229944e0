package main

import (
	"bufio"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"os/signal"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"lockd/api"
	"lockd/client"
)

var (
	job struct {
		Names                   []string
		Reason, Run             string
		Shared, Tree, Latest    bool
		Limit, Workers          uint32
		TTL, LockDelay, MinHold float64
		Wait                    *float64
		Console                 bool
	}
	lines     = bufio.NewScanner(os.Stdin)
	errThrown = errors.New("thrown")
)

func seconds(s float64) time.Duration { return time.Duration(s * float64(time.Second)) }

func take(ctx context.Context, c *client.Client) (*client.Guard, error) {
	options := []client.Option{client.Reason(job.Reason), client.WithRun(job.Run), client.MinHold(seconds(job.MinHold))}
	for isSet, option := range map[*bool]client.Option{&job.Shared: client.Shared(), &job.Tree: client.Tree(), &job.Latest: client.Latest()} {
		if *isSet {
			options = append(options, option)
		}
	}
	if job.Wait != nil {
		options = append(options, client.Wait(seconds(*job.Wait)))
	}
	if job.Limit > 0 {
		return c.AcquireKey(ctx, job.Names[0], append(options, client.Limit(job.Limit))...)
	}
	var refs []client.Ref
	for _, name := range job.Names {
		refs = append(refs, client.Ref{Ref: name})
	}
	return c.LockAll(ctx, refs, options...)
}

func hold(ctx context.Context, c *client.Client) (err error) {
	guard, err := take(ctx, c)
	if err != nil {
		return err
	}
	defer func() { err = cmp.Or(err, guard.Release(ctx)) }()
	fmt.Println("held", guard.Token(), guard.Slot(), cmp.Or(guard.Previous(), &api.Previous{End: "-"}).End)
	defer context.AfterFunc(guard.Context(), func() { fmt.Println("lost") })()
	for lines.Scan() && lines.Text() == "check" && guard.Err() == nil {
		fmt.Println("valid", guard.Token())
	}
	if lines.Text() == "throw" {
		return errThrown
	}
	return nil
}

func work(ctx context.Context, c *client.Client, done *atomic.Bool) error {
	for !done.Load() {
		guard, err := take(ctx, c)
		if err != nil {
			return err
		}
		fmt.Println("in", guard.Token())
		time.Sleep(2 * time.Millisecond)
		fmt.Println("out", guard.Token())
		if err := guard.Release(ctx); err != nil {
			return err
		}
	}
	return nil
}

func run(ctx context.Context) error {
	config := client.ConfigFromEnv()
	config.TTL, config.LockDelay = seconds(job.TTL), seconds(job.LockDelay)
	c, err := client.New(config)
	if err != nil {
		return err
	}
	defer c.Close(context.Background())
	if job.Workers == 0 {
		return hold(ctx, c)
	}
	var done atomic.Bool
	ended := make(chan error)
	for range job.Workers {
		go func() { ended <- work(ctx, c, &done) }()
	}
	lines.Scan()
	done.Store(true)
	for range job.Workers {
		err = cmp.Or(err, <-ended)
	}
	return err
}

// step is a line for the console, as console_test.go describes it.
type step struct {
	Do, Client, Lock string
	Names            []string
	Key              bool
	Count            int
	End              string
	Config           struct {
		TTL       float64
		LockDelay float64 `json:"lock_delay"`
		Addresses []string
	}
	Options struct {
		Wait         *float64
		Limit, Any   *uint32
		Shared, Tree bool
		Reason       string
		Run          string  `json:"run_id"`
		MinHold      float64 `json:"min_hold"`
		First        bool
		Through      any
		Outer        string `json:"outer_run_id"`
		Where        []string
		Keep         float64 `json:"keep_on_failure"`
		UntilSuccess bool    `json:"until_success"`
	}
}

func (s step) newClient() (*client.Client, error) {
	config := client.ConfigFromEnv()
	config.TTL, config.LockDelay = seconds(s.Config.TTL), seconds(s.Config.LockDelay)
	if s.Config.Addresses != nil {
		config.Addrs = s.Config.Addresses
	}
	return client.New(config)
}

func numbered(name string, number int) string {
	return strings.ReplaceAll(name, "#", strconv.Itoa(number))
}

func (s step) options() []client.Option {
	o := s.Options
	options := []client.Option{client.Reason(o.Reason), client.WithRun(o.Run), client.MinHold(seconds(o.MinHold))}
	if o.Shared {
		options = append(options, client.Shared())
	}
	if o.Tree {
		options = append(options, client.Tree())
	}
	if o.UntilSuccess {
		options = append(options, client.UntilSuccess())
	}
	if o.First {
		options = append(options, client.First())
	}
	switch through := o.Through.(type) {
	case string:
		options = append(options, client.Through(through))
	case []any:
		for _, ref := range through {
			options = append(options, client.AlsoThrough(ref.(string)))
		}
	}
	options = append(options, client.NestedIn(o.Outer), client.KeepOnFailure(seconds(o.Keep)))
	if o.Wait != nil {
		options = append(options, client.Wait(seconds(*o.Wait)))
	}
	if o.Limit != nil {
		options = append(options, client.Limit(*o.Limit))
	}
	if o.Where != nil {
		options = append(options, client.Where(o.Where...))
	}
	if o.Any != nil {
		options = append(options, client.Any(*o.Any))
	}
	return options
}

func (s step) take(ctx context.Context, c *client.Client, number int) (*client.Guard, error) {
	options := s.options()
	if s.Key {
		return c.AcquireKey(ctx, numbered(s.Names[0], number), options...)
	}
	var refs []client.Ref
	for _, name := range s.Names {
		refs = append(refs, client.Ref{Ref: numbered(name, number)})
	}
	return c.LockAll(ctx, refs, options...)
}

func outcome(line string, err error) string {
	refusal, isRefusal := errors.AsType[*client.Error](err)
	switch {
	case err == nil:
		return line
	case errors.Is(err, context.Canceled):
		return "cancelled"
	case errors.Is(err, client.ErrLost), errors.Is(err, client.ErrReleased):
		line = "lost"
	case errors.Is(err, client.ErrUnavailable):
		line = "unavailable"
	case errors.Is(err, client.ErrRemoved):
		line = "removed"
	case isRefusal:
		line = "refused " + string(refusal.Problem.Code)
	case errors.Is(err, client.ErrConfig):
		line = "invalid"
	default:
		line = "failed"
	}
	return line + " " + strings.ReplaceAll(err.Error(), "\n", " ")
}

// origin is the call that took a guard.
type origin struct {
	client *client.Client
	step   step
}

type console struct {
	clients map[string]*client.Client
	guards  sync.Map
	origins sync.Map // by the names of guards
	started []chan string
	files   []*os.File
}

func (c *console) run(ctx context.Context) {
	fmt.Println("ready")
	for lines.Scan() {
		var s step
		if err := json.Unmarshal(lines.Bytes(), &s); err != nil {
			panic(err)
		}
		fmt.Println(outcome(c.do(ctx, s)))
	}
	for _, each := range c.clients {
		_ = each.Close(ctx) // Go has no hook at exit
	}
}

func (c *console) do(ctx context.Context, s step) (string, error) {
	switch s.Do {
	case "check", "refs", "labels", "enter", "release", "succeed", "abandon", "previous":
		guard, _ := c.guards.Load(s.Lock)
		return useGuard(ctx, guard.(*client.Guard), s.Do)
	case "upgrade":
		if s.Count > 0 {
			c.start(func() (string, error) { return c.upgrade(s) })
			return "started", nil
		}
		return c.upgrade(s)
	case "join":
		return c.join(), nil
	case "churn":
		return "released", churn(ctx, s)
	case "exhaust":
		for file, err := os.Open(os.DevNull); err == nil; file, err = os.Open(os.DevNull) {
			c.files = append(c.files, file)
		}
		return "exhausted", nil
	}
	if c.clients[s.Client] == nil {
		created, err := s.newClient()
		if err != nil {
			return "", err
		}
		c.clients[s.Client] = created
	}
	own := c.clients[s.Client]
	switch s.Do {
	case "lock":
		ctx, stop := signal.NotifyContext(ctx, os.Interrupt)
		defer stop()
		return c.lock(ctx, own, s, 0)
	case "start":
		for number := range s.Count {
			c.start(func() (string, error) { return c.lock(ctx, own, s, number) })
		}
		return "started", nil
	case "fail":
		guard, err := s.take(ctx, own, 0)
		if err != nil {
			return "", err
		}
		return "thrown", guard.Fail(ctx, client.WithFailureText(errThrown, "no space\n\tleft "+strings.Repeat("é", 300)))
	case "throw":
		cause := fmt.Errorf("dump -pSECRET: %w", &os.PathError{Op: "open", Path: "SECRET", Err: errThrown})
		err := own.WithLock(ctx, s.Names[0], func(context.Context, *client.Guard) error { return cause }, s.options()...)
		if err != cause {
			return "", err
		}
		return "thrown", nil
	case "work":
		return "ended", s.work(ctx, own)
	case "close":
		return "closed", own.Close(ctx)
	case "stops":
		return stops(ctx, own, s.Names[0])
	case "freezes":
		line, err := c.lock(ctx, own, s, 0)
		if refusal, ok := errors.AsType[*client.Error](err); ok {
			return "freezes " + strings.Join(show(refusal.Problem.Conflicts[0].Freezes), ";"), nil
		}
		return line, err
	case "holders":
		return holders(ctx, own, s)
	}
	panic("unknown step " + s.Do)
}

func (s step) work(ctx context.Context, c *client.Client) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	result := map[string]error{"cancel": context.Canceled, "timeout": context.DeadlineExceeded}[s.End]
	err := c.WithLock(ctx, s.Names[0], func(context.Context, *client.Guard) error {
		if s.End == "trap" {
			cancel()
		}
		return result
	}, s.options()...)
	if err == result {
		return nil
	}
	return err
}

func (c *console) lock(ctx context.Context, own *client.Client, s step, number int) (string, error) {
	guard, err := s.take(ctx, own, number)
	if err != nil {
		return "", err
	}
	c.guards.Store(numbered(s.Lock, number), guard)
	c.origins.Store(numbered(s.Lock, number), origin{own, s})
	return fmt.Sprint("held ", guard.Token()), nil
}

// upgrade re-enters a guard exclusively, and lets the new guard take its place.
func (c *console) upgrade(s step) (string, error) {
	stored, _ := c.guards.Load(s.Lock)
	shared := stored.(*client.Guard)
	stored, _ = c.origins.Load(s.Lock)
	first := stored.(origin)
	again := first.step
	again.Lock = s.Lock
	again.Options.Shared, again.Options.Run, again.Options.Wait = false, shared.Run(), s.Options.Wait
	ctx, stop := signal.NotifyContext(shared.Context(), os.Interrupt)
	defer stop()
	line, err := c.lock(ctx, first.client, again, 0)
	if err != nil {
		return "", err
	}
	return line, shared.Release(context.Background())
}

func (c *console) start(action func() (string, error)) {
	ended := make(chan string, 1)
	c.started = append(c.started, ended)
	go func() { ended <- outcome(action()) }()
}

func (c *console) join() string {
	counts := map[string]int{}
	for _, ended := range c.started {
		counts[strings.Fields(<-ended)[0]]++
	}
	c.started = nil
	var words []string
	for _, word := range slices.Sorted(maps.Keys(counts)) {
		words = append(words, fmt.Sprint(word, "=", counts[word]))
	}
	return strings.Join(words, " ")
}

func useGuard(ctx context.Context, guard *client.Guard, do string) (string, error) {
	switch do {
	case "succeed":
		return "released", guard.Succeed(ctx)
	case "abandon":
		return "released", guard.Abandon(ctx)
	case "previous":
		return "previous " + guard.PreviousFailure().RunID + " " + guard.PreviousFailure().Failure, nil
	case "check":
		if err := guard.Err(); err != nil {
			return "", fmt.Errorf("%w: %w", client.ErrLost, err)
		}
		return fmt.Sprint("valid ", guard.Token()), nil
	case "labels":
		return guard.Labels()["serial"] + " " + guard.LabelsOf(guard.Refs()[len(guard.Refs())-1])["serial"], nil
	case "refs":
		line := fmt.Sprint("slot ", guard.Slot(), " of")
		for _, ref := range guard.Refs() {
			line += fmt.Sprint(" ", ref, "=", guard.Slots()[ref])
		}
		return line, nil
	case "enter": // work in Go runs under the guard's context
		if err := context.Cause(guard.Context()); err != nil {
			return "", err
		}
		fmt.Println("inside")
	}
	return "released", guard.Release(ctx)
}

func churn(ctx context.Context, s step) error {
	for number := range s.Count {
		c, err := s.newClient()
		if err != nil {
			return err
		}
		guard, err := s.take(ctx, c, number)
		if err != nil {
			return err
		}
		if err := guard.Release(ctx); err != nil {
			return err
		}
	}
	return nil
}

func holders(ctx context.Context, c *client.Client, s step) (string, error) {
	var holds []api.Hold
	if s.Key {
		state, err := c.KeyGet(ctx, s.Names[0])
		if err != nil {
			return "", err
		}
		holds = state.Holders
	} else {
		state, err := c.LockGet(ctx, s.Names[0])
		if err != nil {
			return "", err
		}
		holds = state.Holders
		for _, above := range state.CoveredBy {
			holds = append(holds, above.Hold)
		}
	}
	var found []string
	for _, h := range holds {
		if h.RunID != "" {
			found = append(found,
				fmt.Sprintf("%s,%d,%s,%s,%s,%d", h.RunID, h.Token, h.Reason, h.Client.Name, h.Client.Host, h.Client.PID))
		}
	}
	slices.Sort(found)
	return "holders " + strings.Join(found, ";"), nil
}

func show(freezes []api.Freeze) (shown []string) {
	for _, f := range freezes {
		shown = append(shown, fmt.Sprintf("%s,%s,%s,%t", f.Ref, f.ID, f.Reason, !f.EndsAt.IsZero()))
	}
	return shown
}

func stops(ctx context.Context, c *client.Client, ref string) (string, error) {
	state, err := c.LockGet(ctx, ref)
	if err != nil {
		return "", err
	}
	var found []string
	for _, h := range state.Holders {
		found = append(found, h.Reason+","+h.Failure)
	}
	return "stops " + strings.Join(append(found, show(state.Freezes)...), ";"), nil
}

func main() {
	if err := json.Unmarshal([]byte(os.Args[1]), &job); err != nil {
		panic(err)
	}
	if job.Console {
		(&console{clients: map[string]*client.Client{}}).run(context.Background())
		return
	}
	ctx, _ := signal.NotifyContext(context.Background(), os.Interrupt)
	var refusal *client.Error
	switch err := run(ctx); {
	case err == nil:
		fmt.Println("released")
	case err == errThrown:
		fmt.Println("thrown")
	case ctx.Err() != nil:
		fmt.Println("cancelled")
	case errors.Is(err, client.ErrLost):
		fmt.Println("lost")
	case errors.As(err, &refusal):
		fmt.Println("refused", refusal.Problem.Code)
	default:
		fmt.Println("failed", err)
	}
}
