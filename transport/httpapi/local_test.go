package httpapi

import (
	"context"
	"io"
	"net"
	"net/http"
	"path/filepath"
	"strings"
	"testing"

	"lockd/cluster"
	"lockd/fsm/access"
	"lockd/fsm/membership"
	"lockd/test/testenv"
)

// leaderless is a node that knows no leader.
type leaderless struct{ Node }

func (leaderless) Users() *access.Registry                                   { return access.Open() }
func (leaderless) Leader() (name, clientURL string, term uint64, known bool) { return "", "", 0, false }
func (leaderless) Events() *cluster.EventLog                                 { return new(cluster.EventLog) }
func (leaderless) ListMembers() []membership.Listed                          { return nil }

func TestSomeRequestsMustComeThroughTheUnixSocket(t *testing.T) {
	socket := filepath.Join(testenv.ShortDir(t), "lockd.sock")
	config := DefaultConfig()
	config.Node, config.NodeName, config.Socket = leaderless{}, "n1", socket
	config.Membership = struct{ Membership }{}
	s, err := New(config)
	if err != nil {
		t.Fatal(err)
	}
	server := s.HTTPServer()
	served := make(chan error, 2)
	for network, address := range map[string]string{"tcp": "127.0.0.1:0", "unix": socket} {
		l, err := net.Listen(network, address)
		if err != nil {
			t.Fatal(err)
		}
		client := &http.Client{Transport: &http.Transport{DisableKeepAlives: true, DialContext: func(context.Context, string, string) (net.Conn, error) {
			return net.Dial(network, l.Addr().String())
		}}}
		if network == "unix" {
			go func() { served <- server.Serve(s.LocalListener(l)) }()
		} else {
			go func() { served <- server.Serve(s.Listener(l)) }()
		}
		// The socket knows no host names.
		response, err := client.Get("http://" + map[string]string{"tcp": "127.0.0.1", "unix": "any.name"}[network] + "/v1/members")
		if err != nil {
			t.Fatal(err)
		}
		text, err := io.ReadAll(response.Body)
		_ = response.Body.Close()
		refused := response.StatusCode == http.StatusForbidden && strings.Contains(string(text), "--addr unix:"+socket)
		if err != nil || refused != (network == "tcp") || !refused && response.StatusCode != http.StatusOK {
			t.Errorf("%s: status %d, %s, %v", network, response.StatusCode, text, err)
		}
	}
	_ = server.Close()
	<-served
	<-served
	s.Close()
}
