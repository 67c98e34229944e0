package fsm

import (
	"errors"
	"flag"
	"fmt"
	"io"
	"math"
	"os"
	"path/filepath"
	"runtime"
	"testing"
	"time"

	"lockd/fsm/membership"
	"lockd/gate"

	"github.com/hashicorp/raft"
)

func BenchmarkAppendCommand(b *testing.B) {
	x := sampleCommands()["acquire_key"]
	var to []byte
	b.ReportAllocs()
	for b.Loop() {
		to = AppendCommand(to[:0], x)
	}
}

func BenchmarkDecodeCommand(b *testing.B) {
	from := AppendCommand(nil, sampleCommands()["acquire_key"])
	b.ReportAllocs()
	for b.Loop() {
		if _, err := DecodeCommand(from); err != nil {
			b.Fatal(err)
		}
	}
}

func BenchmarkAppendResult(b *testing.B) {
	x := sampleResults()["acquired"]
	var to []byte
	b.ReportAllocs()
	for b.Loop() {
		to = AppendResult(to[:0], x)
	}
}

func BenchmarkDecodeResult(b *testing.B) {
	from := AppendResult(nil, sampleResults()["acquired"])
	b.ReportAllocs()
	for b.Loop() {
		if _, err := DecodeResult(from); err != nil {
			b.Fatal(err)
		}
	}
}

// batchOfThousand has 500 acquires and 500 releases of different keys.
func batchOfThousand() *Batch {
	x := &Batch{Time: 1_767_225_600_000}
	for i := range 500 {
		name := fmt.Sprintf("key-%d", i)
		x.Commands = append(x.Commands,
			AppendCommand(nil, &gate.Command{Op: acquireKey("run", name)}),
			AppendCommand(nil, &gate.Command{Op: &gate.Release{Run: "run", Gives: []gate.Give{{Name: key(name)}}}}))
	}
	return x
}

func BenchmarkAppendBatchOfThousand(b *testing.B) {
	x := batchOfThousand()
	var to []byte
	b.ReportAllocs()
	for b.Loop() {
		to = AppendBatch(to[:0], x)
	}
}

func BenchmarkDecodeBatchOfThousand(b *testing.B) {
	from := AppendBatch(nil, batchOfThousand())
	b.ReportAllocs()
	for b.Loop() {
		if _, err := DecodeBatch(from); err != nil {
			b.Fatal(err)
		}
	}
}

func BenchmarkApplyBatchOfThousand(b *testing.B) {
	f := New(Config{})
	entry := &raft.Log{Data: AppendBatch(nil, batchOfThousand())}
	b.ReportAllocs()
	for b.Loop() {
		entry.Index++
		f.Apply(entry)
	}
}

var tableSize = flag.Int("holds", 1_000_000, "the holds of BenchmarkLargeTable")

// BenchmarkLargeTable fills a table with acquires, writes its snapshot and reads it. Each of its 1000
// sessions has a user of its own, because one user may have only a tenth of the holds.
func BenchmarkLargeTable(b *testing.B) {
	liveBytes := func() float64 {
		var stats runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&stats)
		return float64(stats.HeapAlloc)
	}
	measure := func(unit string, work func()) {
		began := time.Now()
		work()
		b.ReportMetric(float64(time.Since(began).Nanoseconds())/float64(*tableSize), unit)
	}
	for b.Loop() {
		table, before := gate.New(), liveBytes()
		measure("ns/acquire", func() { fill(b, table, *tableSize) })
		b.ReportMetric((liveBytes()-before)/float64(*tableSize), "bytes/hold")
		measure("ns/hold-collected", runtime.GC)
		file, err := os.Create(filepath.Join(b.TempDir(), "snapshot"))
		measure("ns/hold-written", func() {
			err = errors.Join(err, (&snapshot{view: table.Snapshot(), members: new(membership.Registry)}).write(file))
		})
		measure("ns/hold-read", func() {
			_, readErr := readSnapshot(io.NewSectionReader(file, 0, math.MaxInt64))
			err = errors.Join(err, readErr, file.Close())
		})
		if err != nil {
			b.Fatal(err)
		}
	}
}

func fill(b *testing.B, table *gate.Table, holds int) {
	var sessions [1000]gate.Command
	for i := range sessions {
		sessions[i].Caller.User = gate.User(fmt.Sprint("tenant-", i, "#1"))
		sessions[i].Op = &gate.OpenSession{TTL: time.Minute, Client: sampleClient(), Nonce: math.MaxUint64}
		sessions[i].Session = table.Apply(&sessions[i], 0).Result.Session
	}
	for i := range holds {
		cmd, name := sessions[i%len(sessions)], key(fmt.Sprintf("tenant-%d/job-%d", i%len(sessions), i))
		cmd.Op = &gate.Acquire{Run: fmt.Sprint("run-", i), Wants: []gate.Want{{Name: name}}}
		if code := table.Apply(&cmd, 1_767_225_600_000).Result.Code; code != gate.Acquired {
			b.Fatal(code)
		}
	}
}
