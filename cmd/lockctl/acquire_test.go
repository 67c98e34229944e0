package main

import (
	"reflect"
	"slices"
	"testing"

	"github.com/urfave/cli/v2"
)

// sent returns what the command would send with those arguments. Options cannot be compared, so they are counted.
func sent(t *testing.T, command acquirers, args ...string) (request any) {
	t.Helper()
	app := &cli.App{Flags: flagsOf(command, ""), Action: func(c *cli.Context) error {
		switch command {
		case inRun:
			request = len(nameOptions(c)) + len(jobOptions(c))
		case inKey:
			request = keyRequest(c, "name")
		default:
			request = lockRequest(c, []string{"name"})
		}
		return nil
	}}
	if err := app.Run(append([]string{"lockctl"}, args...)); err != nil {
		t.Fatal(err)
	}
	return request
}

func TestEveryAcquireFlagChangesTheRequest(t *testing.T) {
	for name, command := range map[string]acquirers{"run": inRun, "hold": inHold, "key": inKey, "lock": inLock} {
		for _, f := range flagsOf(command, "") {
			flag, value := f.Names()[0], "1"
			if command == inRun && slices.Contains([]string{"run-id", "ttl", "wait"}, flag) {
				continue // see nameOptions
			}
			if _, isDuration := f.(*cli.DurationFlag); isDuration {
				value = "1s"
			}
			if reflect.DeepEqual(sent(t, command), sent(t, command, "--"+flag+"="+value)) {
				t.Errorf("%s accepts --%s and does not send it", name, flag)
			}
		}
	}
}
