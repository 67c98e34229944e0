package host

import (
	"net/netip"
	"testing"
)

func TestATemporaryAddressGivesWayToALastingOneOfItsNetwork(t *testing.T) {
	const table = `fd000000000000010000000000000001 02 40 00 00     eth0
fd0000000000000100000000000000aa 02 40 00 01     eth0
fd0000000000000200000000000000bb 03 40 00 21     eth1
fe800000000000000000000000000001 03 40 20 80     eth1
`
	for given, want := range map[string]string{
		"fd00:0:0:1::aa": "fd00:0:0:1::1", "fd00:0:0:1::1": "fd00:0:0:1::1", "fd00:0:0:2::bb": "invalid IP",
		"10.0.0.1": "10.0.0.1",
	} {
		if got := lasting(netip.MustParseAddr(given), table).String(); got != want {
			t.Errorf("%s: %s, want %s", given, got, want)
		}
	}
}
