// Package progress tracks what a leader knows about the other members from their responses: whether
// they are alive, and how much of the log they have.
package progress
