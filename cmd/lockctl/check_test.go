package main

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"lockd/api"
)

// A real node that knows its leader catches up too soon for a test.
func TestNothingIsGreenWhileTheNodeCatchesUp(t *testing.T) {
	s := exampleStatus()
	s.Members[2] = s.Members[1]
	s.Members[2].ID = "n3"
	s.CatchingUp = true
	for i := range s.Members {
		s.Members[i].ClientURL, s.Members[i].Disk = "", &api.Disk{TotalBytes: 1000, FreeBytes: 900}
	}
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set(api.HeaderNode, "n1")
		var answer any = api.KeyList{}
		if r.URL.Path == "/v1/status" {
			answer = s
		}
		_ = json.NewEncoder(w).Encode(answer) // lockctl reports a failure
	}))
	t.Cleanup(node.Close)
	for line, want := range map[string]int{"status": 0, "check": 1, "check --serving": 1} {
		t.Run(line, func(t *testing.T) {
			var said strings.Builder
			a := testApp(&said)
			code := a.run(t.Context(), strings.Fields("lockctl --timeout 30s --addr "+node.URL+" "+line))
			text := strings.ToLower(said.String())
			if code != want || !strings.Contains(text, "warning: n1 has not caught up") || strings.Contains(text, "ok:") {
				t.Errorf("exit code %d:\n%s", code, &said)
			}
		})
	}
}
