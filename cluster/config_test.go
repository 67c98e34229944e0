package cluster

import (
	"errors"
	"lockd/cluster/internal/env"
	"strings"
	"testing"

	"github.com/hashicorp/raft"
)

func TestBadConfigurationsAreRefused(t *testing.T) {
	good := func() Config {
		c := testConfig(t, n1, []string{n1, n2})
		c.DataDir = "somewhere"
		c.Transport, c.Link = newNetwork().join(n1)
		return c
	}
	for name, spoil := range map[string]func(*Config){
		"no id":            func(c *Config) { c.ID, c.Voters = "", nil },
		"not a voter":      func(c *Config) { c.ID = n3 },
		"an id twice":      func(c *Config) { c.Voters = []string{n1, n2, n2} },
		"a long id":        func(c *Config) { c.Voters = append(c.Voters, strings.Repeat("x", env.MaxIDBytes+1)) },
		"many voters":      func(c *Config) { c.Voters = strings.Split("n1 n2 n3 n4 n5 n6 n7 n8 n9 n10", " ") },
		"no directory":     func(c *Config) { c.DataDir = "" },
		"no transport":     func(c *Config) { c.Transport = nil },
		"no pre-vote":      func(c *Config) { c.Transport = struct{ raft.Transport }{c.Transport} },
		"no link":          func(c *Config) { c.Link = nil },
		"no reader":        func(c *Config) { c.Reader = nil },
		"no way to end":    func(c *Config) { c.OnFatal = nil },
		"no time":          func(c *Config) { c.Timing.Answer = 0 },
		"a nervous keeper": func(c *Config) { c.Timing.Stall = c.Timing.Tick },
		"no entries":       func(c *Config) { c.SnapshotEntries = 0 },
		"no bytes":         func(c *Config) { c.SnapshotBytes = 0 },
	} {
		c := good()
		spoil(&c)
		if err := c.Validate(); !errors.Is(err, ErrConfig) {
			t.Errorf("%s: %v", name, err)
		}
	}
	c := good()
	if err := c.Validate(); err != nil {
		t.Error(err)
	}
}
