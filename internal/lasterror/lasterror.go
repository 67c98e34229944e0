package lasterror

import "sync/atomic"

// A Value holds an error, at first nil. Any goroutine may call its methods.
type Value struct{ last atomic.Pointer[error] }

// Set records the outcome of an attempt.
func (v *Value) Set(err error) { v.last.Store(&err) }

// Err returns the outcome of the last attempt.
func (v *Value) Err() error {
	if last := v.last.Load(); last != nil {
		return *last
	}
	return nil
}
