package web

import (
	"bytes"
	"os"
	"testing"
)

func TestEachFileIsServedAsWrittenWithAContentType(t *testing.T) {
	entries, err := files.ReadDir("files")
	if err != nil {
		t.Fatal(err)
	}
	for _, entry := range entries {
		written, err := os.ReadFile("files/" + entry.Name())
		if err != nil {
			t.Fatal(err)
		}
		content, contentType, _ := File(entry.Name())
		if contentType == "" {
			t.Errorf("%s has no content type", entry.Name())
		}
		if !bytes.Equal(content, written) {
			t.Errorf("%s is not served as written", entry.Name())
		}
	}
}
