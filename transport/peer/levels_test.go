package peer

import (
	"errors"
	"strings"
	"testing"
	"time"
)

func needsLevel5(c *Config) { c.MinLevel, c.MaxLevel = 5, 5 }

func wantUpgradeStep(t *testing.T, err error) {
	t.Helper()
	if !errors.Is(err, ErrOtherVersion) || !strings.Contains(err.Error(), "level 4, and n needs level 5; stop all nodes") {
		t.Errorf("want the upgrade step: %v", err)
	}
}

func TestABuildBelowTheLowestLevelIsRefusedButKeepsRunning(t *testing.T) {
	today := serve(t, handlerNever(t), needsLevel5)
	old := listen(t, func(c *Config) {
		c.MaxLevel = 4
		c.OnRefused = func(err error) { t.Errorf("the old node exits: %v", err) }
	})
	// The old node also greets by itself. The refusal of that call closes another one that is in its handshake.
	id := at(old, today.Addr())
	var err error
	for end := time.Now().Add(10 * time.Second); time.Now().Before(end); time.Sleep(20 * time.Millisecond) {
		if _, err = old.Send(id, 1, nil, func([]byte, bool, error) {}); errors.Is(err, ErrOtherVersion) {
			break
		}
	}
	wantUpgradeStep(t, err)
}

func TestABuildBelowTheLowestLevelIsNotDialledUntilItIsUpgraded(t *testing.T) {
	// The old node has no cluster, so that it does not call by itself.
	old, today := listen(t, func(c *Config) { c.MaxLevel, c.ClusterID = 4, "" }), listen(t, needsLevel5)
	id := at(today, old.Addr())
	early, _, err := today.dialAddress(t.Context(), old.Addr(), id, hello{Purpose: purposeGreet})
	if err != nil {
		t.Fatal(err)
	}
	_, err = old.Greet(t.Context(), today.Addr())
	wantUpgradeStep(t, err)
	receive(t, early.closed, "the end of the connection from before the call")
	wantUpgradeStep(t, today.Trouble(id))
	if _, err := today.Greet(t.Context(), old.Addr()); err != nil {
		t.Errorf("a restore would not find the old node: %v", err)
	}
	_ = old.Close()

	// A port of the same member that accepts links, and calls only when the test says so.
	again := serve(t, echo, func(c *Config) { c.ID, c.MaxLevel = id, 5 })
	_, _, err = today.dialAddress(t.Context(), again.Addr(), id, hello{Purpose: purposeLink})
	wantUpgradeStep(t, err)
	if _, err := again.Greet(t.Context(), today.Addr()); err != nil {
		t.Fatal(err)
	}
	conn, _, err := today.dialAddress(t.Context(), again.Addr(), id, hello{Purpose: purposeLink})
	if err != nil {
		t.Fatalf("after the upgrade: %v", err)
	}
	_ = conn.Close()
}

func TestANewcomerLearnsThatTheMembersAreTooOld(t *testing.T) {
	old := listen(t, func(c *Config) { c.MaxLevel = 4 })
	newcomer := listen(t, func(c *Config) { withoutCluster(c); needsLevel5(c) })
	wantUpgradeStep(t, newcomer.AskToDial(t.Context(), old.Addr(), entryOf(newcomer, newcomer.Addr())))
}
