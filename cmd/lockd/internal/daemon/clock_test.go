package daemon

import (
	"crypto/rand"
	"crypto/x509"
	"testing"
	"time"

	"lockd/internal/clusterkey"
)

func TestTheDerivedCertificateFollowsAClockThatJumps(t *testing.T) {
	keys, err := clusterkey.New(rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	authority, err := keys.ClientAuthority()
	roots := x509.NewCertPool()
	if err != nil || !roots.AppendCertsFromPEM(authority) {
		t.Fatal(err)
	}
	right := time.Date(2027, 1, 1, 0, 0, 0, 0, time.UTC)
	for _, c := range []struct {
		days     int
		isReused bool
	}{{730, false}, {366, false}, {200, false}, {30, true}, {-30, true}, {-200, false}, {-730, false}, {-20000, false}} {
		now := right.AddDate(0, 0, c.days)
		d := &derivedCertificates{
			clusterKeys: func() *clusterkey.Keys { return keys }, clock: func() time.Time { return now },
		}
		first, err := d.get([]string{"n1"})
		if err != nil {
			t.Fatal(err)
		}
		now = right
		second, err := d.get([]string{"n1"})
		if err == nil {
			_, err = second.Leaf.Verify(x509.VerifyOptions{DNSName: "n1", Roots: roots, CurrentTime: right})
		}
		if err != nil || (first == second) != c.isReused {
			t.Errorf("after a clock that was %d days ahead: %v; the same certificate: %v", c.days, err, first == second)
		}
	}
}
