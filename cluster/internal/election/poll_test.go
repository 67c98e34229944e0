package election

import (
	"testing"
	"testing/synctest"
	"time"
)

// Two candidates that wait for the same slow voter would otherwise begin one term in the same moment.
func TestAVoterBacksOneCandidateAtATime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := NewCampaigner(Config{Self: "n1", Timeout: time.Second, Detector: NewDetector(time.Second, func() {})})
		if first, again, second := c.MayGrant("n3"), c.MayGrant("n3"), c.MayGrant("n2"); !first || !again || second {
			t.Errorf("n3: %t, n3 again: %t, n2: %t", first, again, second)
		}
		time.Sleep(time.Second / yieldPart)
		if !c.MayGrant("n2") {
			t.Error("n2 is still refused, although n3 has not stood")
		}
	})
}
