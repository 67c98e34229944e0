package lockctl

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"sync/atomic"
	"testing"

	"lockd/test/real"
)

// chatUsers gives the script no more than the rule that the page names.
const chatUsers = `
	lockctl user add chat --allow 'read prod' --file chat &>/dev/null
	lockctl user add ann --allow 'break *' --file ann &>/dev/null`

// chatCheck runs the recipe's script twice, and breaks a lock in between. A new watch shows no earlier
// events, so the check breaks prod/ready until the first message arrives.
const chatCheck = `
	start() { LOCKD_CREDENTIALS=chat bash lockd-chat.sh 2>>log & watcher=$!; }
	stop() { kill $(pgrep -P $watcher lockctl); wait $watcher; } 2>/dev/null
	lose() {
		fence=$(lockctl lock acquire --persistent $1 --run-id job -o json | jq '.locks[0].token')
		LOCKD_CREDENTIALS=ann lockctl break $1 --token $fence --reason "$2" &>/dev/null
	}
	start; await 'lose prod/ready test; cp last-event first-event && test -s first-event'
	lose test/db 'another prefix'
	lockctl lock acquire prod/api --run-id dead --ttl 1s >/dev/null
	expiry=$(lockctl watch prod/api --kind expired --after $(cat first-event) --count 1 -o json | jq -r .id)
	await "grep -qx $expiry last-event"
	stop; lose prod/db '"stuck", ask <!channel> or @all'
	start; await "grep prod/db $CHAT"; stop
	grep 'not posted' log; grep -v prod/ready $CHAT`

const chatMessages = `prod/api of dead: expired
prod/db of job: broken by ann ("stuck", ask ‹!channel> or (at)all)`

// testChat is the recipe chat.md. Its webhook fails the first request, and writes the messages to a file.
func testChat(t *testing.T, page string) {
	chat, err := os.Create(filepath.Join(t.TempDir(), "chat"))
	if err != nil {
		t.Fatal(err)
	}
	defer chat.Close()
	var requests atomic.Int32
	webhook := serveUntilCleanup(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var message struct{ Text string }
		err := json.NewDecoder(r.Body).Decode(&message)
		switch media := r.Header.Get("Content-Type"); {
		case err != nil || media != "application/json":
			t.Errorf("the webhook got %q: %v", media, err)
		case requests.Add(1) == 1:
			w.WriteHeader(http.StatusServiceUnavailable)
		default:
			fmt.Fprintln(chat, message.Text)
		}
	}))
	setUp := fmt.Sprintf("%s\nexport WEBHOOK_URL=%s CHAT=%s", chatUsers, webhook, chat.Name())
	check := step{Block: real.Block{Text: chatCheck}, output: &real.Block{Text: chatMessages}}
	runSteps(t, real.Start(t, binaries, 1), slices.Concat(shellSteps(setUp), readSteps(t, page), []step{check}))
}
