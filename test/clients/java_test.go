package clients

import (
	"bytes"
	"io"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"

	"lockd/client"
	"lockd/test/real"
)

// javaTrial returns a trial for what the scenarios of all languages do not reach in the Java client.
func javaTrial(t *testing.T, closed bool) *trial {
	needDrivers(t)
	t.Parallel()
	return newTrial(t, java, closed)
}

// rewrite gives the next drivers a proxy that changes the bodies of their requests.
func (x *trial) rewrite(change func(body string) string) {
	x.useProxy(func(node http.Handler, w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body) // the node refuses a part
		body = []byte(change(string(body)))
		r.Body, r.ContentLength = io.NopCloser(bytes.NewReader(body)), int64(len(body))
		withoutStream(node, w, r)
	})
}

// Before each acquire that would open a reserved session, the proxy cancels the reservation.
func TestJavaTriesAgainAfterAFailedReservation(t *testing.T) {
	x := javaTrial(t, false)
	var cancelled atomic.Int32
	x.rewrite(func(body string) string {
		before, rest, opens := strings.Cut(body, `"open":{`)
		if _, after, _ := strings.Cut(rest, "}},"); opens {
			cancelled.Add(1)
			return before + after // without "open", the acquire itself does that
		}
		return body
	})
	x.hold(job{Names: []string{"latest"}, Latest: true})
	if cancelled.Load() > 0 {
		x.Error("a call with latest has reserved its session")
	}
	x.hold(job{Wait: new(0.0), Reason: "a field after open"})
	if cancelled.Load() == 0 {
		x.Error("the call has not reserved its session")
	}
}

func TestJavaServesMoreWaitingRequestsThanItHasFilesWithoutAStream(t *testing.T) {
	x := javaTrial(t, false)
	x.useProxy(withoutStream)
	x.limitFiles(256)
	writer, d := x.occupy(name), x.console()
	d.do(step{Do: "start", Count: 300, Lock: "#", Options: options{"shared": true}}).want("started")
	x.Await(patience, "all requests wait", func() bool {
		state, err := x.admin.LockGet(x.Context(), name, client.Most(1))
		return err == nil && state.WaiterCount == 300
	})
	x.must(writer.Release(x.Context()))
	d.do(step{Do: "join"}).want("held=300")
}

// Only the second address of the name leads to a node. Its certificate is for "locks" and for that address.
func TestJavaChecksTheNameAtEachOfItsAddresses(t *testing.T) {
	x := javaTrial(t, true)
	for _, tc := range []struct {
		host, want string
		options    options
	}{
		{"locks", "held .*", options{}},
		// The call fails after its wait, which must outlast the first handshake of a JVM on a busy machine.
		{"other", "unavailable .*matching other.*", options{"wait": 15}},
	} {
		hosts := x.TempDir() + "/hosts"
		x.shell(".", `printf '127.0.0.9 %s\n127.0.0.1 %s\n' $1 $1 >"$2"`, tc.host, hosts)
		x.env = append(x.env, "JDK_JAVA_OPTIONS=-Djdk.net.hosts.file="+hosts, "LOCKD_CREDENTIALS="+real.Credentials(),
			"LOCKD_ADDR="+strings.Replace(x.Leader().URL, "127.0.0.1", tc.host, 1))
		x.console().do(step{Do: "lock", Options: tc.options}).want(tc.want)
	}
}
