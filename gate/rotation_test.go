package gate

import (
	"fmt"
	"testing"
	"time"
)

// acceptingFrom allows everything to callers whose API token has at least that serial.
type acceptingFrom struct {
	allowAll
	serial uint64
}

func (a acceptingFrom) Accepts(c Caller) bool { return c.User != "ci#1" || c.Serial >= a.serial }

func TestAWaitingRequestGoesOnWithTheNewestTokenOfItsCopies(t *testing.T) {
	type sent struct {
		serial, seq uint64
		resumes     bool
	}
	for name, c := range map[string]struct {
		copies []sent
		// staysFrom is the lowest level at which the request outlives token 0; zero for none.
		staysFrom uint32
	}{
		"no repeat":                     {[]sent{{0, 1, false}}, 0},
		"repeat with the old token":     {[]sent{{0, 1, false}, {0, 1, false}}, 0},
		"repeat with seq":               {[]sent{{0, 1, false}, {1, 1, false}}, 2},
		"repeat without seq":            {[]sent{{0, 0, false}, {1, 0, false}}, 1},
		"join with another seq":         {[]sent{{0, 1, false}, {1, 2, false}}, 1},
		"late copy with seq":            {[]sent{{0, 1, false}, {1, 1, false}, {0, 1, false}}, 2},
		"late copy without seq":         {[]sent{{1, 0, false}, {0, 0, false}}, 2},
		"late join":                     {[]sent{{1, 2, false}, {0, 1, false}}, 2},
		"earlier call resumed":          {[]sent{{0, 0, false}, {1, 0, false}, {0, 0, true}}, 2},
		"earlier call resumed with seq": {[]sent{{0, 1, false}, {1, 1, false}, {0, 1, true}}, 2},
	} {
		for level := uint32(1); level <= MaxLevel; level++ {
			t.Run(fmt.Sprint(name, " at level ", level), func(t *testing.T) {
				l := atLevel(t, level)
				l.apply(take("holder", 0, "x"), Acquired)
				open := &Command{Caller: Caller{User: "ci#1"}, Op: &OpenSession{TTL: time.Minute}}
				session, request := l.Apply(open, 1).Result.Session, uint64(0)
				for _, x := range c.copies {
					op := take("r", time.Hour, "x")
					if x.resumes {
						op.Resume = request
					}
					cmd := &Command{Caller: Caller{User: "ci#1", Serial: x.serial}, Session: session, Seq: x.seq, Op: op}
					request = l.Apply(cmd, 1).Result.Request
				}
				l.SetPolicy(acceptingFrom{serial: 1}, 1)
				if stays := l.request(request) != nil; request == 0 || stays != (c.staysFrom != 0 && level >= c.staysFrom) {
					t.Errorf("request %d stays: %v", request, stays)
				}
				l.check()
				if l.SetPolicy(acceptingFrom{serial: 2}, 1); l.requestsByNumber.Len() > 0 {
					t.Error("the request outlives all its tokens")
				}
			})
		}
	}
}

func TestARepeatWithAValidTokenSavesARequestThatIsStillToBeChecked(t *testing.T) {
	l := atLevel(t, 2)
	l.apply(take("holder", 0, "busy", "x"), Acquired)
	for i := range many {
		l.apply(take(fmt.Sprint("r", i), time.Minute, "busy"), Queued)
	}
	session := l.Apply(&Command{Caller: Caller{User: "ci#1"}, Op: &OpenSession{TTL: time.Minute}}, 1).Result.Session
	cmd := &Command{Caller: Caller{User: "ci#1"}, Session: session, Seq: 1, Op: take("r", time.Hour, "x")}
	l.Apply(cmd, 1)
	l.SetPolicy(acceptingFrom{serial: 1}, 1)
	l.apply(give("holder", "x"), Released)
	cmd.Caller.Serial = 1
	if code := l.Apply(cmd, 1).Result.Code; code != Queued {
		t.Fatalf("the repeat got code %d", code)
	}
	l.goOn(func(Outcome) {})
	if code := l.Apply(cmd, 1).Result.Code; code != Acquired {
		t.Errorf("the next repeat got code %d", code)
	}
}
