package clusterkey

import (
	"bytes"
	"crypto/x509"
	"encoding/pem"
	"net/url"
	"strings"
	"testing"
	"time"
)

func constrained(t *testing.T, keys *Keys, hosts string) []byte {
	t.Helper()
	text, err := keys.ConstrainedAuthority(strings.Fields(hosts))
	if err != nil {
		t.Fatal(err)
	}
	return text
}

func verifyWith(authority []byte, leaf *x509.Certificate, use x509.ExtKeyUsage) error {
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(authority)
	_, err := leaf.Verify(x509.VerifyOptions{Roots: roots, KeyUsages: []x509.ExtKeyUsage{use}})
	return err
}

func TestTheConstrainedCopyVouchesOnlyForTheCluster(t *testing.T) {
	keys := testKeys(t, "a")
	for _, c := range []struct{ hosts, permitted, refused string }{
		{"10.0.0.1", "localhost 127.0.0.1 ::1 10.9.9.9 172.31.0.1 192.168.1.1 100.64.0.1 fd00::4",
			"bank.test n1 *.test 203.0.113.1 2001:db8::1"},
		{"N1.example.test.", "n1.example.test 10.0.0.4",
			"example.test mail.example.test *.example.test a.n1.example.test"},
		{"dev", "dev", "bank.dev"},
		{"*.locks.test n1.locks.test", "*.locks.test n1.locks.test n4.locks.test", "locks.test bank.test"},
		{"locks.test *.locks.test", "locks.test *.locks.test", "bank.test"},
		{"lockd lockd-0.lockd", "lockd lockd-0.lockd", "bank.test"},
		{"203.0.113.1", "198.51.100.4 10.0.0.1", "bank.test 2001:db8::1"},
		{"2001:db8::1", "2001:db8:4::4 10.0.0.1", "bank.test 203.0.113.1"},
		{"169.254.1.1", "169.254.1.1", "203.0.113.1"},
		{"größe.test a..test . my_node", "my_node 10.0.0.1", "bank.test"},
	} {
		authority := constrained(t, keys, c.hosts)
		for hosts, want := range map[string]bool{c.permitted: true, c.refused: false} {
			for host := range strings.FieldsSeq(hosts) {
				certificate, err := keys.ClientCertificate([]string{host}, time.Now())
				if err != nil {
					t.Fatal(err)
				}
				if err := verifyWith(authority, certificate.Leaf, x509.ExtKeyUsageServerAuth); (err == nil) != want {
					t.Errorf("the copy for %s, at %s: %v, want permitted: %v", c.hosts, host, err, want)
				}
			}
		}
	}
}

func TestTheConstrainedCopyVouchesOnlyForServers(t *testing.T) {
	keys := testKeys(t, "a")
	key := keys.all[0]
	authority, err := key.signAuthority(key.authorityTemplate())
	if err != nil {
		t.Fatal(err)
	}
	for what, c := range map[string]struct {
		leaf x509.Certificate
		use  x509.ExtKeyUsage
	}{
		"mail":  {x509.Certificate{EmailAddresses: []string{"boss@example.test"}}, x509.ExtKeyUsageServerAuth},
		"a URI": {x509.Certificate{URIs: []*url.URL{{Scheme: "spiffe", Host: "a.test"}}}, x509.ExtKeyUsageServerAuth},
		"code":  {x509.Certificate{}, x509.ExtKeyUsageCodeSigning},
	} {
		c.leaf.NotBefore, c.leaf.NotAfter = always()
		c.leaf.SerialNumber, c.leaf.ExtKeyUsage = authority.Leaf.SerialNumber, []x509.ExtKeyUsage{c.use}
		signed, err := sign(&c.leaf, authority.Leaf, key.ecdsaKey("test"), key.ecdsaKey("clients' authority"))
		if err != nil {
			t.Fatal(err)
		}
		original := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: authority.Leaf.Raw})
		if err := verifyWith(original, signed.Leaf, c.use); err != nil {
			t.Errorf("%s, with the original: %v", what, err)
		}
		if verifyWith(constrained(t, keys, "n1"), signed.Leaf, c.use) == nil {
			t.Errorf("the copy vouches for %s", what)
		}
	}
}

func TestOnlyCopiesWithOtherConstraintsDiffer(t *testing.T) {
	keys := testKeys(t, "a")
	first := constrained(t, keys, "n1 n2 10.0.0.1")
	if !bytes.Equal(first, constrained(t, keys, "n2 10.0.0.2 n1 n2")) {
		t.Error("two nodes of a cluster print different copies")
	}
	original, err := keys.ClientAuthority()
	if err != nil {
		t.Fatal(err)
	}
	serials := make(map[string]bool)
	for _, text := range [][]byte{original, first, constrained(t, keys, "n1"), constrained(t, keys, "n1 192.0.2.1")} {
		block, _ := pem.Decode(text)
		certificate, err := x509.ParseCertificate(block.Bytes)
		if err != nil {
			t.Fatal(err)
		}
		serials[certificate.SerialNumber.String()] = true
	}
	if len(serials) != 4 {
		t.Errorf("four certificates have the serial numbers %v", serials)
	}
}
