package lockctl

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"lockd/test/real"
)

// cronLine returns the command for name in a crontab of once.md.
func cronLine(t *testing.T, name string) string {
	t.Helper()
	for _, b := range readBlocks(t, filepath.Join(real.Root(), "docs", "lockctl", "once.md")) {
		line := regexp.MustCompile(`lockctl run .* ` + name + ` -- .*`).FindString(b.Text)
		if b.Language == "crontab" && line != "" {
			return line
		}
	}
	t.Fatalf("once.md has no crontab for %s", name)
	return ""
}

// programs returns a script that puts shell programs, given as pairs of a name and its text, into PATH.
func programs(pairs ...string) string {
	script := "mkdir -p bin; PATH=$PWD/bin:$PATH\n"
	for i := 0; i < len(pairs); i += 2 {
		script += "printf '#!/bin/sh\\n%s\\n' '" + pairs[i+1] + "' >bin/" + pairs[i] + "; chmod +x bin/*\n"
	}
	return script
}

func TestAFailedOrSkippedAttemptLeavesTheBackupAlone(t *testing.T) {
	line := cronLine(t, "jobs/backup")
	if !strings.Contains(line, "dump >") {
		t.Fatalf("the recipe shows no redirection: %s", line)
	}
	script := programs("dump", "exit 3") + "echo yesterday >db.sql; " + line + "; echo $?; cat db.sql\n" +
		programs("dump", "echo data; echo ran >>runs") +
		"for hour in 3 4 5; do " + line + " 2>>mail; echo $?; done; cat db.sql runs; grep -c . mail"
	runSteps(t, real.Start(t, binaries, 1), shellCheck(script, "3\nyesterday\n0\n0\n0\ndata\nran\n1"))
}

func TestThreeMachinesSendTheInvoicesOnce(t *testing.T) {
	script := programs("prepare", "true", "send", "echo sent") +
		"for machine in 1 2 3; do { " + cronLine(t, "jobs/invoices") + "; } & done; wait"
	runSteps(t, real.Start(t, binaries, 1), shellCheck(script, "sent"))
}

func TestTheReadmeAndTheHelpShowTheRecipesLine(t *testing.T) {
	line := cronLine(t, "jobs/backup")
	for _, page := range []string{"README.md", "docs/lockctl/commands.md"} {
		text, err := os.ReadFile(filepath.Join(real.Root(), page))
		if err != nil || !strings.Contains(string(text), line) {
			t.Errorf("%s lacks the line of once.md (%v): %s", page, err, line)
		}
	}
}
