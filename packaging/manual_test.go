package main

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// example identifies the only fenced block of a page that contains text.
type example struct{ page, text string }

// exampleTests are the tests of one example, by name. Each gets the block and a machine of its own.
type exampleTests map[string]func(m *machine, block string)

// examples lists every crontab and systemd unit of the manual.
var examples = map[example]exampleTests{
	{"docs/lockctl/once.md", "db.new db.sql"}:   {"backup": testBackupCrontab},
	{"docs/lockctl/once.md", "prepare && send"}: {"invoices": testInvoicesCrontab},
	{"docs/lockctl/freeze.md", "--id weekend"}:  {"freeze": testFreezeCrontab},
	{"docs/recipes/leader.md", "[Service]"}:     {"leader": testLeaderUnit},
	{"docs/recipes/chat.md", "[Service]"}:       {"chat": testChatUnit},
	{rebootPage, "[Service]"}: {
		"reboot-crash":      testRebootWithACrash,
		"reboot-crash-loop": testRebootWithACrashLoop,
		"reboot-outage":     testRebootWithoutLockd,
		"reboot-no-lock":    testRebootUnitWithoutALock,
	},
}

var (
	fencedBlock = regexp.MustCompile("(?ms)^ *```\\w*\n(.*?)^ *```$")
	// cronOrUnitLine matches a schedule with a command, or a section of a unit that starts something.
	cronOrUnitLine = regexp.MustCompile(`(?m)^[ \t]*(` +
		`([\d*][\d*,/-]*[ \t]+){2}(\*[ \t]+\S+|\S+[ \t]+\*|\S+[ \t]+\S+[ \t]+\*)[ \t]+\S|` +
		`@(reboot|hourly|daily|midnight|weekly|monthly|yearly|annually)\s|\[(Service|Timer|Socket|Path)\]$).*`)
)

func readPage(t *testing.T, page string) string {
	text, err := os.ReadFile(filepath.Join("..", page))
	must(t, err)
	return string(text)
}

func (e example) read(t *testing.T) string {
	var found []string
	for _, match := range fencedBlock.FindAllStringSubmatch(readPage(t, e.page), -1) {
		if strings.Contains(match[1], e.text) {
			found = append(found, match[1])
		}
	}
	if len(found) != 1 {
		t.Fatalf("%d blocks of %s contain %q, want 1", len(found), e.page, e.text)
	}
	return found[0]
}

// The help texts are covered, too: docs/lockctl/commands.md is generated from them.
func TestEveryCrontabAndUnitOfTheManualHasATest(t *testing.T) {
	for page := range strings.SplitSeq(sh(t, `git -C .. ls-files -co --exclude-standard '*.md'`), "\n") {
		text := readPage(t, page)
		for e := range examples {
			if e.page != page {
				continue
			}
			block := e.read(t)
			if lines := cronOrUnitLine.FindAllString(block, -1); len(lines) != 1 {
				t.Errorf("%s: a test runs one job or unit, but its block contains %q", page, lines)
			}
			text = strings.Replace(text, block, "", 1)
		}
		for _, line := range cronOrUnitLine.FindAllString(text, -1) {
			t.Errorf("%s: no test runs %q; add it to examples", page, line)
		}
	}
}

func TestTheCrontabsAndUnitsOfTheManualWork(t *testing.T) {
	t.Parallel()
	clone := t.TempDir()
	sh(t, `mkdir $1/packaging; cp ../Makefile $1; cp *.sh lockd.* $1/packaging
		dpkg-deb --fsys-tarfile $2/*.deb | tar -x -C $1 --strip-components=2 ./usr/bin`, clone, dist)
	for e, tests := range examples {
		for name, test := range tests {
			t.Run(name, func(t *testing.T) {
				t.Parallel()
				m := boot(t, hosts(t)[0], clone)
				m.path = "/usr/local/bin:" + m.path
				m.run("make -C /dist install; lockd init; " + eventually("lockctl check --serving"))
				test(m, e.read(t))
			})
		}
	}
}

// write creates a file on the machine, and its directory.
func (m *machine) write(path, text string, mode os.FileMode) {
	m.run(fmt.Sprintf("install -D -m %o /dev/null %s; cat >%[2]s <<'END'\n%s\nEND", mode, path, text))
}

// writeBlock copies a block to the file that its first line names.
func (m *machine) writeBlock(block string) { m.write(strings.Fields(block)[1], block, 0o644) }

// writeProgram installs a shell script in place of a program that the manual leaves to its reader.
func (m *machine) writeProgram(name, script string) {
	m.write("/usr/local/bin/"+name, "#!/bin/bash\n"+script, 0o755)
}

// prints checks that the whole output of script matches pattern.
func (m *machine) prints(script, pattern string) {
	m.t.Helper()
	want(m.t, m.run(script), "(?s)^(?:"+pattern+")$")
}

// outcomes is a script that prints the failure of each hold on ref, or else how it ended, oldest first.
func outcomes(ref string) string {
	return "lockctl history " + ref + ` -o json | jq -r '.endings | reverse | map(.failure // .end) | join(", ")'`
}
