package client

import (
	"net"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"testing"

	"lockd/api"
	"lockd/test/testenv"
)

func TestANodeIsReachedThroughItsUnixSocket(t *testing.T) {
	t.Setenv("HTTP_PROXY", "http://127.0.0.1:1") // must not be asked
	path := filepath.Join(testenv.ShortDir(t), "Sock et.sock")
	l, err := net.Listen("unix", path)
	if err != nil {
		t.Fatal(err)
	}
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		introduce(w, 0)
		reply(w, http.StatusOK, api.Leader{ID: "n1"})
	}))
	_ = server.Listener.Close()
	server.Listener = l
	server.Start()
	defer server.Close()
	c, err := New(Config{Addrs: []string{"unix:" + path}})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close(t.Context())
	if leader, err := c.Leader(t.Context()); err != nil || leader.ID != "n1" {
		t.Errorf("%+v, %v", leader, err)
	}
}
