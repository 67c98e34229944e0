package clients

import (
	"errors"
	"regexp"
	"strings"
	"testing"

	"lockd/api"
	"lockd/client"
)

func TestAnUncaughtRefusalIsNoCommandForACIRunner(t *testing.T) {
	needDrivers(t)
	const text = "::add-mask::x ##[set-output name=a;]b ##vso[task.complete]c"
	x := newTrial(t, nil, true)
	_, err := x.admin.Lock(t.Context(), "held", client.WithRun(text), client.Reason(text))
	x.must(err)
	_, err = x.admin.Freeze(t.Context(), api.FreezeSet{Ref: "frozen", Reason: text})
	x.must(err)

	command := regexp.MustCompile(`(?m).*##\w*\[.*|^\s*::.*`)
	for language := range printers {
		for _, ref := range []string{"held", "frozen"} {
			output := x.runPrinter(t, language, nil, ref, "uncaught", "30")
			if found := command.FindString(output); found != "" {
				t.Errorf("%s: %s: a runner would obey %s", language, ref, found)
			}
			if !strings.Contains(output, "task.complete") {
				t.Errorf("%s: %s: the reason is missing: %s", language, ref, output)
			}
		}
	}

	_, err = x.admin.TryLock(t.Context(), "held")
	refused, ok := errors.AsType[*client.Error](err)
	if !ok {
		t.Fatalf("the try ends with %v", err)
	}
	if holder := refused.Problem.Conflicts[0].Holders[0]; holder.Reason != text || holder.RunID != text {
		t.Errorf("the fields have changed: %+v", holder)
	}
}
