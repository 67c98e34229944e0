package web

import (
	"regexp"
	"strings"
	"testing"
)

// eagerReference matches the files that a browser loads along with the page or a script. It leaves out import().
var eagerReference = regexp.MustCompile(`(?:="web/|(?:from|import) "\./)([^"]+)"`)

// addWithReferences adds name to loaded, and all files that a browser loads along with it.
func addWithReferences(loaded map[string]bool, name string) {
	if loaded[name] {
		return
	}
	loaded[name] = true
	content, _, _ := File(name)
	for _, match := range eagerReference.FindAllSubmatch(content, -1) {
		addWithReferences(loaded, string(match[1]))
	}
}

func TestThePageIsSmall(t *testing.T) {
	isInFirstLoad := make(map[string]bool)
	addWithReferences(isInFirstLoad, Index)
	entries, _ := files.ReadDir("files")
	var firstLoad, timeline int
	for _, entry := range entries {
		content, contentType, _ := File(entry.Name())
		if contentType == "" {
			t.Errorf("%s has no content type", entry.Name())
		}
		if strings.HasPrefix(entry.Name(), "timeline") && !isInFirstLoad[entry.Name()] {
			timeline += len(content)
		} else {
			firstLoad += len(content)
		}
	}
	t.Logf("the first load has %d bytes, and the timeline %d", firstLoad, timeline)
	if firstLoad == 0 || firstLoad > 100_000 {
		t.Error("the first load must have at most 100 000 bytes")
	}
	if timeline > 35_000 {
		t.Error("the timeline must have at most 35 000 bytes")
	}
}
