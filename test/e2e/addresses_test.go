package e2e

import (
	"fmt"
	"strings"
	"testing"

	"lockd/api"
	"lockd/test/real"
)

// lenientCheck leaves out what depends on the machine of the test.
var lenientCheck = strings.Fields("check --disk-warning 0 --disk-critical 0 --read-warning 9s --read-critical 9s " +
	"--fsync-warning 9s --round-trip-warning 1s --contact-warning 5s")

func TestLockctlTellsOfOldCredentials(t *testing.T) {
	t.Parallel()
	c := real.NewClosed(t, binaries, 3)
	c.ServeTLS()
	c.StartAll()
	given, gone := c.Followers()[0], fmt.Sprint("https://127.0.0.1:", real.Ports(t, 1))
	with := func(addresses ...string) *tool {
		credentials := parsed[api.Credentials](t, real.Credentials())
		credentials.Addresses = addresses
		text, err := api.Marshal(credentials)
		if err != nil {
			t.Fatal(err)
		}
		k := newTool(t, c)
		k.env = append(k.env, "LOCKD_ADDR=", "LOCKD_CREDENTIALS="+string(text))
		return k
	}
	current, old := with(strings.Split(c.URLs(), ",")...), with(gone, given.URL)
	c.AwaitReady(c.Nodes...)
	current.run(0, lenientCheck...)
	old.run(0, append(lenientCheck, "--addr", given.URL)...) // one node, on purpose
	if _, said := current.run(0, "key", "list"); said != "" {
		t.Errorf("current credentials: %s", said)
	}
	misnamed := strings.Replace(given.URL, "127.0.0.1", "0.0.0.0", 1) // reaches the node, whose certificates lack it
	verdict, _ := current.run(1, append(lenientCheck, "--addr", c.URLs()+","+misnamed)...)
	if !strings.Contains(verdict, "x509") {
		t.Errorf("with a name that the certificate lacks, check says %s", verdict)
	}
	current.run(0, append(lenientCheck, "--addr", c.URLs()+","+gone)...) // a former member
	const warning = "the addresses in the credentials are out of date: they reach 1 of 3 voters"
	if out, _ := old.run(1, lenientCheck...); !strings.Contains(out, warning) {
		t.Errorf("check says %s", out)
	}
	_, said := old.run(0, "key", "list")
	if !strings.Contains(said, warning) || !strings.Contains(said, c.Leader().URL) {
		t.Errorf("key list says %s", said)
	}
	if _, said := old.run(0, "run", "job", "--", "true"); !strings.Contains(said, warning) {
		t.Errorf("run says %s", said)
	}
	given.Kill()
	if _, said := old.run(69, "key", "list", "--timeout", "300ms"); !strings.Contains(said, "out of date") {
		t.Errorf("without a node, key list says %s", said)
	}

	given.Args = append(given.Args, "--advertise="+gone)
	given.Start()
	c.AwaitReady(given)
	out, _ := with(c.Leader().URL, gone).run(1, lenientCheck...)
	if !strings.Contains(out, given.Name+" runs, but clients cannot use it") {
		t.Errorf("with a closed client port, check says %s", out)
	}
}
