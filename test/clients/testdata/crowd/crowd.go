// The Go program of the crowd test. The documentation of package clients describes its input and output.
package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"log"
	"os"
	"runtime"
	"strings"
	"time"

	"lockd/client"
)

func main() {
	config := client.ConfigFromEnv()
	config.TTL = 45 * time.Second
	c, err := client.New(config)
	if err != nil {
		log.Fatal(err)
	}
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		line := lines.Text()
		if line == "measure" {
			measure()
			continue
		}
		go func() {
			for text := range strings.SplitSeq(line, ";") {
				call(c, text)
			}
		}()
	}
}

func measure() {
	runtime.GC()
	runtime.GC() // a sync.Pool survives one collection
	var stats runtime.MemStats
	runtime.ReadMemStats(&stats)
	fmt.Println("usage", stats.HeapAlloc, runtime.NumGoroutine())
}

func call(c *client.Client, text string) {
	var id, ref string
	var waitMS, cancelMS, holdMS int64
	if _, err := fmt.Sscan(text, &id, &ref, &waitMS, &cancelMS, &holdMS); err != nil {
		log.Fatal(err)
	}
	began := time.Now()
	report := func(event string, detail any) {
		fmt.Println(event, id, time.Since(began).Milliseconds(), strings.ReplaceAll(fmt.Sprint(detail), "\n", " "))
	}
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	if cancelMS > 0 {
		defer time.AfterFunc(time.Duration(cancelMS)*time.Millisecond, cancel).Stop()
	}
	guard, err := c.Lock(ctx, ref, client.Wait(time.Duration(waitMS)*time.Millisecond))
	if err == nil {
		report("held", guard.Token())
		time.Sleep(time.Duration(holdMS) * time.Millisecond)
		report("releasing", "")
		err = guard.Release(context.Background())
	}
	switch {
	case err == nil:
		report("released", "")
	case errors.Is(err, context.Canceled):
		report("cancelled", "")
	case errors.Is(err, client.ErrOccupied):
		report("occupied", err)
	case errors.Is(err, client.ErrUnavailable):
		report("unavailable", err)
	default:
		report("failed", err)
	}
}
