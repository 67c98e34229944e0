package service

import (
	"bytes"
	"errors"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"lockd/cmd/lockd/internal/config"
	"lockd/transport/httpapi"
)

// waitingNode returns a node that gives a reason to wait to its first requests. Its patience is over.
func waitingNode(t *testing.T, requests int64, hasLog bool) *Newcomer {
	var count atomic.Int64
	reason := func() string {
		if count.Add(1) <= requests {
			return "there is no leader"
		}
		return ""
	}
	ready := http.HandlerFunc(func(http.ResponseWriter, *http.Request) {})
	server := httptest.NewServer(httpapi.Waiting("n2", reason, ready))
	t.Cleanup(server.Close)
	port := &config.ClientPort{Listen: server.Listener.Addr().String()}
	return &Newcomer{Port: port, HasLog: func() bool { return hasLog }}
}

func TestAwaitGivesUpOnANodeThatTheLeaderDoesNotContact(t *testing.T) {
	err := waitingNode(t, 5, false).Await(t.Context(), new(bytes.Buffer))
	if !errors.Is(err, ErrNotAdded) || !strings.Contains(err.Error(), "there is no leader") {
		t.Error(err)
	}
}

func TestAwaitDoesNotWaitForAThaw(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		http.Error(w, `{"code":"frozen","detail":"not thawed"}`, http.StatusServiceUnavailable)
	}))
	defer server.Close()
	node := &Newcomer{Port: &config.ClientPort{Listen: server.Listener.Addr().String()}}
	if reason := node.ask(t.Context(), server.Client()); reason != "" {
		t.Errorf("join waits, because: %s", reason)
	}
}

func TestAwaitReportsProgressWhileAMemberCatchesUp(t *testing.T) {
	var stdout bytes.Buffer
	err := waitingNode(t, 13, true).Await(t.Context(), &stdout)
	if err != nil || strings.Count(stdout.String(), "there is no leader\n") != 1 {
		t.Errorf("%v: %s", err, &stdout)
	}
}
