package main

import (
	"io"
	"strings"
	"testing"
)

func TestABooleanFlagTakesYesAndNo(t *testing.T) {
	command, _ := arrange(testApp(io.Discard).root(), strings.Fields("lockctl run r --shared=Yes -n=off --reason=no --tree"), true)
	const want = "lockctl run --shared=true --nonblock=false --reason=no --tree"
	if got := strings.Join(command, " "); got != want {
		t.Errorf("%s, want %s", got, want)
	}
}
