package supervise

import (
	"bytes"
	"reflect"
	"strings"
	"syscall"
	"testing"
	"time"
)

func TestMessagesArriveAsTheyWereSent(t *testing.T) {
	var allBytes []byte
	for b := range 256 {
		allBytes = append(allBytes, byte(b))
	}
	l := newLink(new(bytes.Buffer))
	for _, sent := range []launch{
		{
			Path: `/a "b"\`, Args: []string{"", `", "`, "two\nlines", string(allBytes), ""}, Env: []string{strings.Repeat("ü", 1<<17)},
			Policy: Policy{StopSignal: syscall.SIGTERM, KillAfter: time.Second, Mixed: true}, Deadline: -1,
		},
		{},
	} {
		l.send(sent)
		if got, err := receive[launch](l); err != nil || !reflect.DeepEqual(got, sent) {
			t.Errorf("sent %.80v, got %.80v (%v)", sent, got, err)
		}
	}
}
