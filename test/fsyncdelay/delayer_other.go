//go:build !linux

package fsyncdelay

import (
	"errors"
	"fmt"
)

// Attach returns an error that wraps errors.ErrUnsupported.
func (d *Delayer) Attach() (detach func(), err error) {
	return nil, fmt.Errorf("a slow disk needs Linux: %w", errors.ErrUnsupported)
}
