//go:build !linux

package process

import (
	"errors"
	"fmt"
)

func (d *SlowDisk) attach() (detach func(), err error) {
	return nil, fmt.Errorf("a slow disk needs Linux: %w", errors.ErrUnsupported)
}
