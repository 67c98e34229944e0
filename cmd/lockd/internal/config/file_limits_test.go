package config

import (
	"strings"
	"testing"
)

func TestAFileWithTooManyKeysIsRefusedBeforeTheyAreCompared(t *testing.T) {
	const many = 1000
	for _, text := range []string{
		strings.Repeat("name: n1\n", many),
		"<<:\n" + strings.Repeat("  name: n1\n", many),
		"<<: [&a {name: n1, name: n2}" + strings.Repeat(", *a", many) + "]\n",
	} {
		var err error
		allocations := testing.AllocsPerRun(1, func() { _, err = (&configFile{path: "f", text: text}).entries() })
		if err == nil || !strings.Contains(err.Error(), "f has more than 200 keys") || allocations > 100*many {
			t.Errorf("%.20q: %v allocations, %.200v", text, allocations, err)
		}
	}
}

func TestAFileWithTooManyItemsIsRefusedBeforeItIsParsed(t *testing.T) {
	_, err := (&configFile{path: "f", text: "{" + strings.Repeat("a,", maxItems+1) + "a}"}).entries()
	if err == nil || !strings.Contains(err.Error(), "f has more than 50000 commas or lines") {
		t.Error(err)
	}
}
