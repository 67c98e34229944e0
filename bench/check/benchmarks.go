package main

import (
	"path"
	"strings"
)

type benchmark struct {
	// folder is the directory of the package in the repository.
	folder string
	// function is the name of the benchmark without its prefix, and of a sub-benchmark after "/".
	function string
	// operations is the number of operations to measure.
	operations int
}

// name is the benchmark's name in the baseline.
func (b *benchmark) name() string { return path.Join(b.folder, b.function) }

// pattern is the argument of -test.bench.
func (b *benchmark) pattern() string {
	return "^Benchmark" + strings.ReplaceAll(b.function, "/", "$/^") + "$"
}

// benchmarks are sorted by name.
var benchmarks = []benchmark{
	{"cluster", "Do", 1000},
	{"cluster", "Submit", 200},
	{"fsm", "AppendBatchOfThousand", 200},
	{"fsm", "AppendCommand", 1000},
	{"fsm", "AppendResult", 1000},
	{"fsm", "ApplyBatchOfThousand", 50},
	{"fsm", "DecodeBatchOfThousand", 200},
	{"fsm", "DecodeCommand", 1000},
	{"fsm", "DecodeResult", 1000},
	{"gate", "AcquireRelease/10", 1000},
	{"gate", "CycleInBusySession/1000", 1000},
	{"gate", "CycleInSession/10", 1000},
	{"gate", "HandOff", 1000},
	{"gate", "KeyAcquireRelease", 1000},
	{"gate", "QueuedAcquire/10", 1000},
	{"gate", "TreeAcquire/10", 1000},
	{"transport/httpapi", "AcquireAndRelease", 1000},
	{"transport/httpapi", "StreamMessage", 500},
}
