package config

import (
	"strings"
	"testing"
)

func TestSettingsThatMayNotMeanWhatTheySeemToCauseAWarning(t *testing.T) {
	for _, c := range []struct{ file, variable, flag, want string }{
		{"data-dir: /srv/lockd", "", "", ""},
		{"", "", "--data-dir=data", ""},
		{"name: n2", "LOCKD_DATA_DIR=data", "", ""},
		{"data-dir: data", "", "", "lockd.yaml:1: data-dir is relative to the working directory"},
		{"data-dir: /srv/lockd\naudit-log: audit", "", "", "lockd.yaml:2: audit-log is relative"},
		{"name: n2", "", "", "sets no data-dir"},
		{"data-dir:", "", "", "sets no data-dir"},
		{"", "", "--data-dir=~/lockd", "expands neither"},
		{"", "LOCKD_SOCKET=$HOME/socket", "", "expands neither"},
		{"", "LOCKD_DATADIR=/srv/lockd", "", "write LOCKD_DATA_DIR"},
	} {
		got, err := parse(t, c.file, strings.Fields(c.variable), strings.Fields(c.flag)...)
		if err != nil {
			t.Fatalf("%+v: %v", c, err)
		}
		if text := strings.Join(got.Doubts, "\n"); !strings.Contains(text, c.want) || c.want == "" && text != "" {
			t.Errorf("%+v: %q", c, text)
		}
	}
}
