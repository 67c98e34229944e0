// Package cmdline reads the command line of lockctl on top of package cli. Flags may stand anywhere
// before "--", durations may have days and weeks, and a legal line that looks like a mistake is
// refused. It also asks for confirmations, and makes the help and the manual pages from the commands.
//
// Package cmdutil gives it the commands. Start reading at line.go.
package cmdline
