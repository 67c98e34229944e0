package main

import (
	"strings"
	"testing"
)

func TestABooleanFlagTakesYesAndNo(t *testing.T) {
	command, _ := arrange((&app{}).root(), strings.Fields("lockctl run r --shared=Yes -n=off --reason=no --tree"), true)
	const want = "lockctl run --shared=true --nonblock=false --reason=no --tree"
	if got := strings.Join(command, " "); got != want {
		t.Errorf("%s, want %s", got, want)
	}
}
