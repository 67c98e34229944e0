// Package fsyncdelay makes the disk of a child process slow, for tests and benchmarks. It delays
// each fsync and fdatasync, and needs Linux 5.19.
//
// A seccomp filter hands these two calls to this process, which lets them continue after the delay.
// Unlike under strace, all other calls run at full speed, the delay can change at any time, and
// SIGSTOP works as usual.
//
// Start reading at [Delayer].
package fsyncdelay
