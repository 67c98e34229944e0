package testenv

import (
	"os"
	"syscall"
)

// WriteProgram writes an executable file. No test may start a process meanwhile: that would inherit the open
// file, and running the program would fail with "text file busy".
func WriteProgram(path, text string) error {
	syscall.ForkLock.RLock()
	defer syscall.ForkLock.RUnlock()
	return os.WriteFile(path, []byte(text), 0o755)
}
