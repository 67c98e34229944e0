package bootstrap

import (
	"context"
	"errors"
	"strings"
	"testing"

	"lockd/transport/peer"
)

// nodes are the answers of nodes by address. A node that is missing does not answer.
type nodes map[string]peer.Greeting

func (n nodes) Greet(_ context.Context, address string) (*peer.Greeting, error) {
	if greeting, ok := n[address]; ok {
		return &greeting, nil
	}
	return nil, errors.New("connection refused")
}

func TestWhichClusterANodeBelongsTo(t *testing.T) {
	list := []Member{{"n1", "a"}, {"n2", "b"}, {"n3", "c"}}
	empty := func(name string, founding ...string) peer.Greeting {
		return peer.Greeting{ID: name + "-00000001", Founding: founding}
	}
	member := func(name string, hasBegun bool) peer.Greeting {
		return peer.Greeting{ID: name + "-00000001", ClusterID: "blue", HasBegun: hasBegun}
	}
	all := []string{"n1", "n2", "n3"}
	for _, c := range []struct {
		name, self string
		others     nodes
		founds     bool
		joins      string
		waits      string
	}{
		{"the first founds once all are empty", "n1", nodes{"b": empty("n2", all...), "c": empty("n3", all...)}, true, "", ""},
		{"the others wait for it", "n2", nodes{"a": empty("n1", all...), "c": empty("n3", all...)},
			false, "", "n1, which creates"},
		{"one is missing", "n1", nodes{"b": empty("n2", all...)}, false, "", "n3 at c (connection refused)"},
		{"one has a log", "n1", nodes{"b": empty("n2", all...), "c": member("n3", true)}, false, "blue", ""},
		{"one has a log and one is missing", "n1", nodes{"c": member("n3", true)}, false, "blue", ""},
		{"one wants to join a cluster that is gone", "n1", nodes{"b": member("n2", false), "c": empty("n3", all...)}, false, "", "start n2 again"},
		{"another list", "n1", nodes{"b": empty("n2", "n1", "n2", "n4"), "c": empty("n3", all...)}, false, "", "n1,n2,n4"},
		{"another node at the address", "n1", nodes{"b": empty("n3", all...), "c": empty("n3", all...)}, false, "", "n3-00000001 answers at b"},
	} {
		decision, waits := round(t.Context(), c.others, list, c.self)
		switch {
		case decision == nil && (c.founds || c.joins != ""):
			t.Errorf("%s: it waits for %s", c.name, waits)
		case decision != nil && (decision.Founds != c.founds || c.joins != "" && decision.ClusterID != c.joins || c.waits != ""):
			t.Errorf("%s: %+v", c.name, decision)
		case !strings.Contains(waits, c.waits):
			t.Errorf("%s: it waits for %q", c.name, waits)
		}
	}
}
