package logdedupe

import (
	"fmt"
	"io"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"
)

const (
	// interval is the least time between two lines with the same message.
	interval = time.Minute
	// maxMessages limits the messages of one level whose repetitions are counted at the same time. More
	// are written each time. Each level has a limit of its own, so that many different Info lines cannot
	// let a flood of one warning through.
	maxMessages = 1000
)

// New returns a logger with those options. It writes a line the first time. Lines of the same
// level, logger name and message are then counted, whatever their arguments. Lines of level Info
// must have the same arguments, too, because others may be news. Debug and Trace lines are always
// written. While there are repeated lines, the last one is written once a minute with the argument repeated, which
// is how many lines it stands for. The arguments of a line must therefore not change afterwards.
//
// All loggers that are derived from the returned one count together.
func New(options *hclog.LoggerOptions) hclog.Logger {
	silent := *options
	silent.Level, silent.Output = hclog.Off, io.Discard // only the sink writes
	logger := hclog.NewInterceptLogger(&silent)
	logger.RegisterSink(&sink{
		out: hclog.NewSinkAdapter(options), repeated: make(map[message]*repetition),
		perLevel: make(map[hclog.Level]int),
	})
	return logger
}

// sink implements hclog.SinkAdapter.
type sink struct {
	out hclog.SinkAdapter

	mu sync.Mutex
	// repeated has the messages that were written within the last interval.
	repeated map[message]*repetition
	// perLevel counts the keys of repeated.
	perLevel map[hclog.Level]int
}

type message struct {
	name  string
	level hclog.Level
	text  string
	// details has the arguments of an Info line. Others with the same text may say something new.
	details string
}

// repetition is what came of a message since it was last written.
type repetition struct {
	count int
	args  []any
}

// Accept writes or counts a line. Its signature is that of hclog.SinkAdapter.
func (s *sink) Accept(name string, level hclog.Level, text string, args ...any) {
	m := message{name: name, level: level, text: text}
	if level == hclog.Info {
		m.details = fmt.Sprint(args...)
	}
	if level < hclog.Info || s.isNew(m, args) {
		s.out.Accept(name, level, text, args...)
	}
}

// isNew counts a line. It returns true if the line must be written now.
func (s *sink) isNew(m message, args []any) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if r := s.repeated[m]; r != nil {
		r.count++
		r.args = args
		return false
	}
	if s.perLevel[m.level] < maxMessages {
		s.perLevel[m.level]++
		s.repeated[m] = new(repetition)
		time.AfterFunc(interval, func() { s.flush(m) })
	}
	return true
}

// flush writes the last repetition, and forgets a message that was not repeated.
func (s *sink) flush(m message) {
	s.mu.Lock()
	defer s.mu.Unlock()
	r := s.repeated[m]
	if r.count == 0 {
		delete(s.repeated, m)
		s.perLevel[m.level]--
		return
	}
	s.out.Accept(m.name, m.level, m.text, append(slices.Clip(r.args), "repeated", r.count)...)
	*r = repetition{}
	time.AfterFunc(interval, func() { s.flush(m) })
}
