package supervise

import (
	"os"
	"reflect"
	"strings"
	"testing"
)

func TestTheDesignHasTheTableOfTransitions(t *testing.T) {
	text, err := os.ReadFile("DESIGN.md")
	if err != nil {
		t.Fatal(err)
	}
	_, table, _ := strings.Cut(string(text), "\n| event ")
	table, _, _ = strings.Cut(table, "\n\n")
	rows := strings.Split(table, "\n|")
	states := strings.Split(rows[0], "|")
	documented := make(map[event]map[state]state)
	for _, row := range rows[2:] {
		cells := strings.Split(row, "|")
		next := make(map[state]state)
		for i := 1; i < len(cells); i++ {
			if to := strings.TrimSpace(cells[i]); to != "" {
				next[state(strings.TrimSpace(states[i]))] = state(to)
			}
		}
		documented[event(strings.TrimSpace(cells[0]))] = next
	}
	if !reflect.DeepEqual(documented, transitions) {
		t.Errorf("DESIGN.md has %v\nstates.go has %v", documented, transitions)
	}
}
