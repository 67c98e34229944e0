package setaside

import (
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

func TestMoveLosesNothingFromAnyState(t *testing.T) {
	const folder = "set-aside-19700101T000000Z"
	for name, c := range map[string]struct{ before, after string }{
		"nothing to move":       {"other", "other"},
		"all there":             {"a b other", "other F/a F/b"},
		"done before":           {"F/a F/b", "F/a F/b"},
		"again within a second": {"a F/a", "F/a F-2/a"},
		"cut short":             {"b U/a", "F/a F/b"},
		"cut short at the end":  {"U/a U/b", "F/a F/b"},
		"made anew since":       {"a b U/a", "F/a F-2/a F-2/b"},
	} {
		expand := strings.NewReplacer("F", folder, "U", unfinished).Replace
		dir := t.TempDir()
		for path := range strings.FieldsSeq(expand(c.before)) {
			path = filepath.Join(dir, path)
			_ = os.MkdirAll(filepath.Dir(path), 0o700) // the write reports a failure
			if err := os.WriteFile(path, nil, 0o600); err != nil {
				t.Fatal(err)
			}
		}
		if IsUnfinished(dir) != strings.Contains(c.before, "U") {
			t.Errorf("%s: IsUnfinished is wrong", name)
		}
		moved, err := Move(dir, []string{"a", "b"}, time.Unix(0, 0))
		var files []string
		_ = fs.WalkDir(os.DirFS(dir), ".", func(path string, entry fs.DirEntry, err error) error {
			if err == nil && !entry.IsDir() {
				files = append(files, path)
			}
			return err
		})
		got := strings.Join(files, " ")
		if err != nil || got != expand(c.after) || (moved == "") != (c.before == c.after) || IsUnfinished(dir) {
			t.Errorf("%s: %q, %v: %s", name, moved, err, got)
		}
	}
}
