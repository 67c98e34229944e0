package main

import (
	"bufio"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/signal"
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
	if err := json.Unmarshal([]byte(os.Args[1]), &job); err != nil {
		return err
	}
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

func main() {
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
