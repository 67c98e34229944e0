package host

import (
	"net/netip"
	"strings"
	"testing"
)

func TestCandidatesAreUsableAndTheLikeliestComesFirst(t *testing.T) {
	var all []Candidate
	for text := range strings.FieldsSeq("127.0.0.1 ::1 fe80::1 169.254.3.4 fd00::1 fd00::2 172.17.0.1 10.0.2.15") {
		all = append(all, Candidate{netip.MustParseAddr(text), "eth"})
	}
	got := List(rank(all, netip.MustParseAddr("10.0.2.15"), netip.MustParseAddr("fd00::2")))
	if want := "10.0.2.15 (eth), 172.17.0.1 (eth), fd00::2 (eth), fd00::1 (eth)"; got != want {
		t.Errorf("%s, want %s", got, want)
	}
}

func TestAnAddressThatNobodyCanDialIsRefused(t *testing.T) {
	const good = "10.0.0.1:7411 127.0.0.1:1 [fd00::1]:7411 n1.example.com:7411 169.254.3.4:7411"
	const bad = "0.0.0.0:7411 [::]:7411 :7411 0:7411 [::ffff:0.0.0.0]:7411 224.0.0.1:7411 255.255.255.255:7411 " +
		"[fe80::1]:7411 [fe80::1%eth0]:7411 10.0.0.1:0 10.0.0.1: 10.0.0.1:70000"
	for list, isGood := range map[string]bool{good: true, bad: false} {
		for address := range strings.FieldsSeq(list) {
			if err := CheckDestination(address); (err == nil) != isGood {
				t.Errorf("%s: %v", address, err)
			}
		}
	}
}
