// Package advice tells the person what to do: after an error, a refusal, a mistyped word or an
// operation, and about a name that does not mean what it seems to. Only the Check functions
// can stop a command. A read that only makes a message more exact has a time limit and may fail.
//
// Start reading at errors.go, which every error passes. conflicts.go says who is in the way, steps.go
// decides which commands remove it, habits.go knows the words of other tools, known.go and kinds.go warn
// about names, and operations.go is for operators. Package exit decides the exit code.
package advice
