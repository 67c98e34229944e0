// Package cmdutil has what the commands of lockctl share. A command declares itself in a Command, binds its flags into
// a struct of options, and does its work in a function that gets a Call. That function never sees the parser.
//
// Start reading at command.go. link.go and socket.go find the cluster, flags.go has the flags of several commands, and
// reader.go warns of a name that is probably wrong.
package cmdutil
