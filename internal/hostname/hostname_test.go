package hostname

import "testing"

func TestCanonicalAddress(t *testing.T) {
	for given, want := range map[string]string{
		"Locks.Corp.Test.": "locks.corp.test", "N1.:7410": "n1:7410", "*.A.test.": "*.a.test", "10.0.0.1:1": "10.0.0.1:1",
		"[FD00::1]:7410": "[fd00::1]:7410", "[FD00::1]": "[fd00::1]", "[FE80::1%enP2s0]:1": "[fe80::1%enP2s0]:1", "": "",
	} {
		if got := CanonicalAddress(given); got != want {
			t.Errorf("%q: %q, want %q", given, got, want)
		}
	}
}

func TestIsLoopback(t *testing.T) {
	for host, want := range map[string]bool{
		"LocalHost.": true, "127.0.0.2": true, "::1": true, "::ffff:127.0.0.1": true,
		"localhost.test": false, "10.0.0.1": false, "": false,
	} {
		if IsLoopback(host) != want {
			t.Errorf("%q: want %v", host, want)
		}
	}
}
