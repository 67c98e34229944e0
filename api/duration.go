package api

import (
	"errors"
	"fmt"
	"time"

	"lockd/internal/duration"
)

// ErrBadDuration is the error of a text that is not a duration.
var ErrBadDuration = errors.New("not a duration")

// Duration is a duration in a request: a Go duration string such as "250ms" or
// "1m30s". Durations in answers are integers whose names end in _ms.
type Duration time.Duration

// String returns the duration as UnmarshalText reads it.
func (d Duration) String() string { return time.Duration(d).String() }

// MarshalText returns the duration as a Go duration string.
func (d Duration) MarshalText() ([]byte, error) { return []byte(d.String()), nil }

// UnmarshalText reads a Go duration string. It also knows longer names of units, as in "30min", and days.
func (d *Duration) UnmarshalText(text []byte) error {
	parsed, ok := duration.Parse(string(text))
	if !ok {
		return fmt.Errorf(`is %.40q, which is %w; send a string such as "250ms" or "1m30s"`, text, ErrBadDuration)
	}
	*d = Duration(parsed)
	return nil
}
