package run

import (
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"lockd/cmd/lockctl/internal/locks"
	"lockd/cmd/lockctl/internal/render"
)

// The states of "run".
const (
	stateWaiting = "waiting"
	stateRunning = "running"
	// stateEnded: CMD ended under the lock.
	stateEnded = "ended"
	// stateLost: the lock was lost while CMD ran, or before it was released.
	stateLost = "lost"
	// stateMaxHold: --max-hold was over.
	stateMaxHold = "max_hold"
	// stateRefused: the lock was not granted, or CMD could not start.
	stateRefused = "refused"
)

// statusFile is what --status-file shows. Times are UTC. What is not known yet is
// missing.
type statusFile struct {
	path string

	State string `json:"state"`
	// Refs are in canonical form once the lock is granted. With --any they are missing until then, and
	// Pool has the references to choose from.
	Refs    []string          `json:"refs,omitzero"`
	Any     uint32            `json:"any,omitzero"`
	Pool    []string          `json:"pool,omitzero"`
	Key     string            `json:"key,omitzero"`
	RunID   string            `json:"run_id"`
	Token   uint64            `json:"token,omitzero"`
	Tokens  map[string]uint64 `json:"tokens,omitzero"`
	Slot    *int              `json:"slot,omitzero"`
	Slots   map[string]int    `json:"slots,omitzero"`
	Reason  string            `json:"reason,omitzero"`
	Command []string          `json:"command"`
	// PID is CMD's.
	PID        int        `json:"pid,omitzero"`
	WaitingAt  *time.Time `json:"waiting_at"`
	AcquiredAt *time.Time `json:"acquired_at,omitzero"`
	EndedAt    *time.Time `json:"ended_at,omitzero"`
	ReleasedAt *time.Time `json:"released_at,omitzero"`
	// CommandExitCode is CMD's, ExitCode lockctl's own.
	CommandExitCode *int `json:"command_exit_code,omitzero"`
	ExitCode        *int `json:"exit_code,omitzero"`
	// PreviousFailure is as in CMD's environment. Kept says that --keep-on-failure has kept the lock.
	PreviousFailure string `json:"previous_failure,omitzero"`
	Kept            bool   `json:"kept,omitzero"`
	// Lost says how the lock was lost.
	Lost string `json:"lost,omitzero"`
	// MarginMS is how long before the end of the lease CMD had ended.
	MarginMS *float64 `json:"margin_ms,omitzero"`
	Error    string   `json:"error,omitzero"`
}

func newStatusFile(o *Options) *statusFile {
	s := &statusFile{path: o.StatusFile, State: stateWaiting, RunID: o.RunID, Reason: o.Reason, Command: o.Command, WaitingAt: timestamp()}
	switch {
	case o.Kind == locks.Key:
		s.Key = o.Names[0]
	case o.AnyOf > 0:
		s.Any, s.Pool = o.AnyOf, o.Names
	default:
		s.Refs = o.Names
	}
	return s
}

func timestamp() *time.Time { return new(time.Now().UTC()) }

func (s *statusFile) granted(names []string, tokens map[string]uint64) {
	s.State, s.AcquiredAt, s.Tokens = stateRunning, timestamp(), tokens
	for _, token := range tokens {
		s.Token = max(s.Token, token)
	}
	if s.Key == "" {
		s.Refs = names
	}
}

func (s *statusFile) ended(code int) { s.EndedAt, s.CommandExitCode = timestamp(), &code }

func (s *statusFile) margin(d time.Duration) { s.MarginMS = new(float64(d.Microseconds()) / 1000) }

func (s *statusFile) lost(cause error) { s.State, s.Lost = stateLost, cause.Error() }

func (s *statusFile) released() { s.ReleasedAt = timestamp() }

// finish sets lockctl's own exit code and the last state. Error gets one line: the first of failure, with the
// indented ones that continue it. The others are advice for people.
func (s *statusFile) finish(code int, failure string) {
	s.ExitCode = &code
	joined := strings.NewReplacer(":\n  ", ": ", "\n  ", "; ").Replace(failure)
	s.Error, _, _ = strings.Cut(joined, "\n")
	switch {
	case s.State == stateLost, s.State == stateMaxHold:
	case s.EndedAt != nil:
		s.State = stateEnded
	default:
		s.State = stateRefused
	}
}

// write replaces the file, if there is one: a reader sees the old or the new text, and
// never a part.
func (s *statusFile) write() error {
	if s.path == "" {
		return nil
	}
	text, err := render.IndentedJSON(s)
	if err != nil {
		return fmt.Errorf("--status-file: %w", err)
	}
	if old, err := os.Stat(s.path); err == nil && !old.Mode().IsRegular() { // such as /dev/null, which must stay
		return fmt.Errorf("--status-file: %s is not a regular file", s.path)
	}
	name := filepath.Join(filepath.Dir(s.path), "."+filepath.Base(s.path)+"."+rand.Text())
	draft, err := os.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600) // it has the arguments of CMD
	if err != nil {
		return fmt.Errorf("--status-file: %w", err)
	}
	_, err = draft.Write(text)
	if err = errors.Join(err, draft.Close()); err == nil {
		err = os.Rename(draft.Name(), s.path)
	}
	if err != nil {
		return fmt.Errorf("--status-file: %w", errors.Join(err, os.Remove(draft.Name())))
	}
	return nil
}
