//go:build linux

package datadir

import (
	"syscall"
	"testing"
)

// A child process has such a copy of the descriptor between its fork and its exec.
func TestCloseUnlocksAlthoughTheDescriptorHasACopy(t *testing.T) {
	dir := t.TempDir()
	first, err := Lock(dir)
	if err != nil {
		t.Fatal(err)
	}
	copied, err := syscall.Dup(int(first.(lock).file.Fd()))
	if err != nil {
		t.Fatal(err)
	}
	defer syscall.Close(copied)
	if err := first.Close(); err != nil {
		t.Fatal(err)
	}
	second, err := Lock(dir)
	if err != nil {
		t.Fatal(err)
	}
	_ = second.Close()
}
