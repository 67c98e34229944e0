// Package locks lets lockctl treat keys and references alike, for which the API has separate types and
// calls. It also spells references as the cluster does.
//
// It only reads, and leaves all text to package render. Start reading at entry.go.
package locks
