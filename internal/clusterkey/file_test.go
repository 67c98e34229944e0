package clusterkey

import (
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"testing"
)

func TestAKeyFileIsPrivate(t *testing.T) {
	path := filepath.Join(t.TempDir(), "cluster.key")
	keys := testKeys(t, "a", "b")
	if err := keys.WriteFile(path); err != nil {
		t.Fatal(err)
	}
	if status, err := os.Stat(path); err != nil || status.Mode() != 0o600 {
		t.Errorf("%v, %v", status.Mode(), err)
	}
	read, err := ReadFile(path)
	if err != nil || !slices.Equal(read.IDs(), keys.IDs()) {
		t.Fatalf("ReadFile returned %v, %v", read, err)
	}
	if err := os.Chmod(path, 0o644); err != nil {
		t.Fatal(err)
	}
	_, err = ReadFile(path)
	wantError(t, err, nil, "run chmod 600 "+path)
}

func TestTheGroupMayReadAKeyThatRootOwns(t *testing.T) {
	for _, c := range []struct {
		mode           fs.FileMode
		ofUser, ofRoot bool
	}{
		{0o600, true, true}, {0o400, true, true},
		{0o640, false, true}, {0o440, false, true},
		{0o660, false, false}, {0o604, false, false}, {0o602, false, false}, {0o644, false, false},
	} {
		if isPrivate(c.mode, 1000) != c.ofUser || isPrivate(c.mode, 0) != c.ofRoot {
			t.Errorf("mode %#o: private %v for a user, %v for root", c.mode, isPrivate(c.mode, 1000), isPrivate(c.mode, 0))
		}
	}
}

func TestWritingAKeyFollowsNoLink(t *testing.T) {
	dir := t.TempDir()
	path, victim := filepath.Join(dir, "cluster.key"), filepath.Join(dir, "victim")
	if err := os.WriteFile(victim, []byte("text"), 0o644); err != nil {
		t.Fatal(err)
	}
	// The second link lies where an interrupted call leaves its draft.
	for _, link := range []string{path, path + ".new"} {
		if err := os.Symlink(victim, link); err != nil {
			t.Fatal(err)
		}
	}
	if err := testKeys(t, "a").WriteFile(path); err != nil {
		t.Fatal(err)
	}
	if text, err := os.ReadFile(victim); string(text) != "text" {
		t.Errorf("the victim has %q, %v", text, err)
	}
	if _, err := ReadFile(path); err != nil {
		t.Error(err)
	}
	if entries, err := os.ReadDir(dir); len(entries) != 2 {
		t.Errorf("the directory has %v, %v", entries, err)
	}
}

func TestABrokenFileIsNamed(t *testing.T) {
	path := filepath.Join(t.TempDir(), "cluster.key")
	for text, part := range map[string]string{
		"nonsense":                           path + ": line 1: not a cluster key",
		string(make([]byte, maxFileBytes+1)): "not a key file",
	} {
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		_, err := ReadFile(path)
		wantError(t, err, nil, part)
	}
}
