package client

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"
)

func TestConfigFromEnv(t *testing.T) {
	t.Setenv("LOCKD_ADDR", " https://a:1 ,,https://b:2/")
	t.Setenv("LOCKD_TOKEN_FILE", "token")
	t.Setenv("LOCKD_CACERT", "ca")
	t.Setenv("LOCKD_CLIENT_CERT", "cert")
	t.Setenv("LOCKD_CLIENT_KEY", "key")
	cfg := ConfigFromEnv()
	if !slices.Equal(cfg.Addrs, []string{"https://a:1", "https://b:2/"}) {
		t.Errorf("addresses %q", cfg.Addrs)
	}
	if cfg.TokenFile != "token" || cfg.CACert != "ca" || cfg.ClientCert != "cert" || cfg.ClientKey != "key" {
		t.Errorf("files %+v", cfg)
	}
	t.Setenv("LOCKD_ADDR", "")
	if got := ConfigFromEnv().Addrs; !slices.Equal(got, DefaultConfig().Addrs) {
		t.Errorf("addresses %q without LOCKD_ADDR", got)
	}
}

func TestABadConfigIsRefused(t *testing.T) {
	missing := filepath.Join(t.TempDir(), "missing")
	empty := filepath.Join(t.TempDir(), "empty")
	if err := os.WriteFile(empty, []byte("\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for name, cfg := range map[string]Config{
		"no scheme":         {Addrs: []string{"127.0.0.1:7410"}},
		"other scheme":      {Addrs: []string{"ftp://a"}},
		"query":             {Addrs: []string{"http://a?x=1"}},
		"password":          {Addrs: []string{"https://me:secret@a"}},
		"short TTL":         {TTL: time.Millisecond},
		"long TTL":          {TTL: 25 * time.Hour},
		"negative delay":    {LockDelay: -1},
		"margin":            {TTL: time.Second, Margin: 600 * time.Millisecond},
		"half a pair":       {ClientCert: "cert"},
		"no CA file":        {CACert: missing},
		"no CA in the file": {CACert: empty},
		"no certificate":    {ClientCert: missing, ClientKey: missing},
		"no token file":     {TokenFile: missing},
		"empty token file":  {TokenFile: empty},
	} {
		if _, err := New(cfg); !errors.Is(err, ErrConfig) {
			t.Errorf("%s: error %v, want ErrConfig", name, err)
		}
	}
}

func TestTheErrorForABadAddressShowsAGoodOne(t *testing.T) {
	for _, addr := range []string{"127.0.0.1:7410", "node1:7410", "node1", "http://", "http://a b"} {
		if err := (Config{Addrs: []string{addr}}).Validate(); err == nil || !strings.HasSuffix(err.Error(), "is not a URL such as http://10.0.0.1:7410") {
			t.Errorf("%q: %v", addr, err)
		}
	}
}

func TestATokenGoesOverHTTPSOrToThisMachineOnly(t *testing.T) {
	for addr, allowed := range map[string]bool{
		"https://10.0.0.1:7410": true, "http://127.0.0.1:7410": true, "http://[::1]:7410": true, "http://LocalHost:7410": true,
		"http://10.0.0.1:7410": false, "http://node1": false, "http://localhost.example": false, "http://127.0.0.1.example": false,
	} {
		err := Config{Addrs: []string{"http://127.0.0.1", addr}, TokenFile: "token"}.Validate()
		if (err == nil) != allowed || err != nil && !errors.Is(err, ErrConfig) {
			t.Errorf("%s: error %v", addr, err)
		}
	}
}

func TestTheMarginFollowsTheTTL(t *testing.T) {
	for _, tc := range []struct{ set, ttl, want time.Duration }{
		{0, time.Second, 100 * time.Millisecond},
		{0, 10 * time.Second, time.Second},
		{0, time.Hour, 2 * time.Second},
		{5 * time.Second, time.Minute, 5 * time.Second},
		{5 * time.Second, 4 * time.Second, 2 * time.Second},
	} {
		cfg := Config{Margin: tc.set}
		if got := cfg.margin(tc.ttl); got != tc.want {
			t.Errorf("margin %v for a TTL of %v, set to %v: want %v", got, tc.ttl, tc.set, tc.want)
		}
	}
}

func TestTheClockAdvances(t *testing.T) {
	now := newClock()
	first := now()
	for now() == first {
	}
	if now() < first {
		t.Error("the clock went back")
	}
}
