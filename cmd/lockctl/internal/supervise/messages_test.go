package supervise

import (
	"bufio"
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
	for _, sent := range []any{
		launch{},
		launch{
			Path: `/a "b"\`, Args: []string{"", `", "`, "two\nlines", string(allBytes), ""}, Env: []string{strings.Repeat("ü", 1<<17)},
			StopSignal: syscall.SIGTERM, KillAfter: time.Second, Mixed: true, Deadline: -1,
		},
		order{Deadline: 1<<63 - 1, Forward: syscall.SIGHUP, Gently: true},
		report{PID: 7, Errno: syscall.ENOENT, Status: 0x8b00, Survivors: "\xff (7)", Killed: true},
	} {
		var pipe bytes.Buffer
		if err := write(&pipe, sent); err != nil {
			t.Fatal(err)
		}
		got := reflect.New(reflect.TypeOf(sent))
		if read(bufio.NewReader(bytes.NewReader(pipe.Bytes()[:pipe.Len()-1])), got.Interface()) == nil {
			t.Errorf("a %T that was cut off is taken for a whole one", sent)
		}
		if err := read(bufio.NewReader(&pipe), got.Interface()); err != nil || !reflect.DeepEqual(got.Elem().Interface(), sent) {
			t.Errorf("sent %.80v, got %.80v (%v)", sent, got.Elem(), err)
		}
	}
}
