package clients

import (
	"io"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
)

func TestPythonNodeAndJavaSayWhatWasNotRecorded(t *testing.T) {
	needDrivers(t)
	t.Parallel()
	for title, run := range map[string]func(*trial, func(string) int){
		"unclaimed": warnsOfAnUnclaimedRelease, "outage": warnsOfAnUnconfirmedSuccess, "refusal": keepsOutcomeAfterARefusal,
	} {
		for _, language := range languages[1:] {
			t.Run(title+"/"+language.name, func(t *testing.T) {
				t.Parallel()
				log := filepath.Join(t.TempDir(), "stderr")
				x := newTrial(t, slices.Concat([]string{"sh", "-c", `exec "$@" 2>>"$0"`, log}, language.command), false)
				x.language = language.name
				run(x, func(warning string) int {
					text, err := os.ReadFile(log)
					x.must(err)
					return len(regexp.MustCompile("(?m)^.*"+warning).FindAll(text, -1)) // lines
				})
			})
		}
	}
}

// The warning names the call that claims a success.
func warnsOfAnUnclaimedRelease(x *trial, count func(string) int) {
	d := x.console()
	wantWarnings := func(want int, after string) {
		x.Helper()
		if got := count("succeed"); got != want {
			x.Fatalf("after %s, there are %d warnings, want %d", after, got, want)
		}
	}
	d.do(step{Do: "work", End: "trap"}).want("ended")
	d.do(step{Do: "work", End: "cancel", Options: untilSuccess}).want("ended")
	d.do(step{Do: "lock", Options: untilSuccess}).want("held .*")
	d.do(step{Do: "abandon"}).want("released")
	d.do(step{Do: "lock"}).want("held .*")
	d.do(step{Do: "release"}).want("released")
	wantWarnings(0, "releases that need no claim")

	d.do(step{Do: "work", End: "trap", Options: untilSuccess}).want("ended")
	wantWarnings(1, "a cancelled block that returned")
	d.do(step{Do: "lock", Options: untilSuccess}).want("held .*")
	d.do(step{Do: "release"}).want("released")
	d.do(step{Do: "release"}).want("released")
	wantWarnings(2, "a plain release")
	d.do(step{Do: "lock", Options: untilSuccess}).want("held .*")
	d.do(step{Do: "succeed"}).want("released")
	d.do(step{Do: "release"}).want("released")
	wantWarnings(2, "a success")
}

func warnsOfAnUnconfirmedSuccess(x *trial, count func(string) int) {
	d := x.console()
	d.do(step{Do: "lock", Options: untilSuccess}).want("held .*")
	for _, node := range x.Nodes {
		node.Kill()
	}
	d.do(step{Do: "succeed"}).want("released")
	x.Await(patience, "the client warns", func() bool { return count("has not confirmed the success of "+name) == 1 })
}

// The proxy refuses one release.
func keepsOutcomeAfterARefusal(x *trial, count func(string) int) {
	x.track()
	var hasRefused atomic.Bool
	x.useProxy(func(node http.Handler, w http.ResponseWriter, r *http.Request) {
		if strings.HasSuffix(r.URL.Path, "/release") && hasRefused.CompareAndSwap(false, true) {
			makeInvalid(r)
		}
		withoutStream(node, w, r)
	})
	d := x.console()
	d.do(step{Do: "lock", Options: untilSuccess}).want("held .*")
	d.do(step{Do: "abandon"}).want("released|lost .*")
	x.wantRecord(false, 0)
	if x.language != "Python" && count("has refused the release") != 1 { // Python raises LockLost
		x.Error("the client has not warned of the refusal")
	}
}

// makeInvalid changes a request so that the node refuses it.
func makeInvalid(r *http.Request) {
	r.Body, r.ContentLength = io.NopCloser(strings.NewReader("{}")), 2
}
