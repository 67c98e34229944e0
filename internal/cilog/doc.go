// Package cilog escapes the commands that the runners of GitHub, Azure and TeamCity obey in a job's output. Messages
// repeat the text of other users, and a job prints those messages.
package cilog
