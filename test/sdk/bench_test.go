package sdk

import (
	"context"
	"crypto/rand"
	"testing"

	"lockd/client"
)

// BenchmarkLockAndRelease locks and releases names in many goroutines, over HTTP and over a
// stream. The node keeps its state in memory.
func BenchmarkLockAndRelease(b *testing.B) {
	for _, plain := range []bool{true, false} {
		name := "stream"
		if plain {
			name = "http"
		}
		b.Run(name, func(b *testing.B) { lockAndRelease(b, plain) })
	}
}

func lockAndRelease(b *testing.B, plain bool) {
	cfg := client.ConfigFromEnv()
	cfg.PlainHTTP = plain
	c, err := client.New(cfg)
	if err != nil {
		b.Fatal(err)
	}
	ctx := context.Background()
	defer c.Close(ctx)
	b.ReportAllocs()
	b.SetParallelism(64)
	b.RunParallel(func(pb *testing.PB) {
		for pb.Next() {
			g, err := c.Lock(ctx, "bench/"+rand.Text())
			if err != nil {
				b.Error(err)
				return
			}
			if err := g.Release(ctx); err != nil {
				b.Error(err)
			}
		}
	})
}
