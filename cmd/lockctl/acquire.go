package main

import (
	"strings"
	"time"
	"unicode"

	"github.com/urfave/cli/v2"

	"lockd/cmd/lockctl/internal/exit"
)

// maxHoldFor is the cluster's limit for --for and --keep-on-failure.
const maxHoldFor = 365 * 24 * time.Hour

// checkEnds refuses a time after which the cluster cannot end a hold or a freeze.
func checkEnds(c *cli.Context) error {
	for _, flag := range []string{"for", "keep-on-failure"} {
		if d := c.Duration(flag); c.IsSet(flag) && (d < time.Second || d > maxHoldFor) {
			return exit.Usagef("--%s %v: choose from 1s to 365d", flag, d)
		}
	}
	return nil
}

// maxReasonBytes is what the cluster takes.
const maxReasonBytes = 512

// reasonOf returns --reason as one line that fits. A commit message must not stop a job.
func reasonOf(c *cli.Context) string { return oneLine(c.String("reason"), maxReasonBytes) }

// oneLine returns text without control characters, in at most maxBytes.
func oneLine(text string, maxBytes int) string {
	text = strings.ToValidUTF8(text, "?")
	if strings.ContainsFunc(text, unicode.IsControl) {
		text = strings.Join(strings.FieldsFunc(text, unicode.IsControl), " ")
	}
	if len(text) > maxBytes {
		const more = "..."
		text = strings.ToValidUTF8(text[:maxBytes-len(more)], "") + more
	}
	return text
}
