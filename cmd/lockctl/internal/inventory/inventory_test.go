package inventory

import (
	"fmt"
	"strings"
	"testing"
)

func TestFilesAsPeopleSaveThemGiveTheSameResources(t *testing.T) {
	const want = "map[lab/a:map[os:no serial:007] lab/b:map[os:=1+2, x]]"
	for _, text := range []string{
		"ref,os,serial\nlab/a,no,007\nlab/b,\"=1+2, x\",\n",
		"sep=;\nOur lab;;\n\n Name ;OS;Serial;\na; no ;007;\n;;;\n# b;old\nb;=1+2, x\n",
		"serial\tresource\tos\n007\ta\tno\n\tb\t=1+2, x\nserial\tresource\tos\n007\ta\tno",
		"```csv\nname,os,serial\na,no,007\nb,\"=1+2, x\"\n```\n",
		"lab/a: {os: no, serial: 007}\nlab/b:\n  os: =1+2, x\n  serial:\n",
		"base: &base {os: no}\nresources:\n- name: a\n  labels: {<<: *base, serial: 007}\n---\n- {ref: b, os: '=1+2, x'}\n---\n",
		`{"resources": [{"ref": "a", "labels": {"os": "no", "serial": "007"}}, {"ref": "b", "os": "=1+2, x"}]}`,
	} {
		if got, _, err := Parse([]byte(text), Options{Below: "lab"}); fmt.Sprint(got) != want || err != nil {
			t.Errorf("%q gives %v, %v", text, got, err)
		}
	}
}

func TestAWrongFileIsRefusedWithItsLine(t *testing.T) {
	for text, want := range map[string]string{
		"":                                 "no resource",
		"ref,n\nlab/a,1\nTotal,1\n":        `line 3: "Total" looks like a sum`,
		"device,os\nlab/a,x\n":             "not a CSV with a column ref or name",
		"ref,os\nlab/a,x\nb,1\n":           "line 3: no job could select",
		"ref,os\nlab/a,x\nlab/a,y\n":       "line 3: lab/a has other labels in line 2",
		"title\nref,os\nlab/a,x,y\n":       `line 3: "y" is in a column without a heading`,
		"ref,os,OS\nlab/a,x,y\n":           "line 2: the label os appears twice",
		"ref,os\nlab/a,\"x\nlab/b,y\n":     "line 2",
		"lab/a: {os: x}\nlab/a: {os: y}\n": "line 2",
		"lab/a: android\n":                 "line 1: write the labels as KEY: VALUE",
	} {
		if _, _, err := Parse([]byte(text), Options{}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q gives %v, want %q", text, err, want)
		}
	}
}
