package web

import "testing"

func TestThePageIsSmall(t *testing.T) {
	entries, _ := files.ReadDir("files")
	size := 0
	for _, entry := range entries {
		content, contentType, _ := File(entry.Name())
		if size += len(content); contentType == "" {
			t.Errorf("%s has no content type", entry.Name())
		}
	}
	if size == 0 || size > 100_000 {
		t.Errorf("the page has %d bytes, want at most 100 000", size)
	}
}
