package gate_test

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"lockd/gate"
)

// parsed is one line read: the command, and the name that the scenario gives
// to the session it opens.
type parsed struct {
	cmd *gate.Command
	as  string
	// plain are the words that are not option=value; options the others.
	plain   []string
	options map[string]string
}

// parse reads the command of one step.
func (s *scenario) parse(words []string) (*parsed, error) {
	p := &parsed{cmd: &gate.Command{}, options: map[string]string{}}
	for _, word := range words[1:] {
		option, value, isOption := strings.Cut(word, "=")
		if !isOption || option == "key" {
			p.plain = append(p.plain, word)
			continue
		}
		p.options[option] = value
	}
	if len(p.plain) == 0 && words[0] != "expire" {
		return nil, fmt.Errorf("%w: %q names nothing", errScenario, words[0])
	}
	if err := s.parseOp(words[0], p); err != nil {
		return nil, err
	}
	if session, ok := p.options["session"]; ok {
		if _, isKnown := s.sessions[session]; !isKnown && p.options["reserved"] != "" {
			number, _ := p.number("reserved")
			s.sessions[session] = gate.SessionID{Number: number, Nonce: uint64(s.applied)}
		}
		p.cmd.Session = s.find(session)
	}
	var err error
	for _, field := range []struct {
		option string
		to     *uint64
	}{{"seq", &p.cmd.Seq}, {"acked", &p.cmd.Acked}, {"client", (*uint64)(&p.cmd.ClientID)}} {
		if *field.to, err = p.number(field.option); err != nil {
			return nil, err
		}
	}
	if _, ok := p.options["client"]; !ok && (p.cmd.Session.IsZero() || p.options["open"] != "") {
		p.cmd.ClientID = s.client
	}
	if done, ok := p.options["done"]; ok {
		p.cmd.Done, err = numbers(strings.Split(done, ","))
	}
	return p, err
}

// find resolves a session's name; one never opened stays unknown to the table.
func (s *scenario) find(word string) gate.SessionID {
	if id, ok := s.sessions[word]; ok {
		return id
	}
	for _, x := range s.model.sessions {
		if s.sessionWord(x.ID) == word {
			return x.ID
		}
	}
	return gate.SessionID{Number: 404, Nonce: 404}
}

func (s *scenario) parseOp(verb string, p *parsed) error {
	switch verb {
	case "open":
		return s.parseOpen(p)
	case "close":
		p.cmd.Session, p.cmd.Op = s.find(p.plain[0]), &gate.CloseSession{}
		return nil
	case "acquire":
		return s.parseAcquire(p)
	case "release", "withdraw":
		op := &gate.Release{Run: p.plain[0], Withdraw: verb == "withdraw", Failure: p.options["failure"]}
		_, op.NoKeep = p.options["no_keep"]
		_, op.Unfinished = p.options["unfinished"]
		_, op.Close = p.options["close"]
		op.Claim = map[string]gate.SuccessClaim{"success": gate.ExplicitClaim, "none": gate.NoClaim}[p.options["claim"]]
		p.cmd.Op = op
		for _, word := range p.plain[1:] {
			name, token, err := parseName(word)
			if err != nil {
				return err
			}
			op.Gives = append(op.Gives, gate.Give{Name: name, Token: token})
		}
		return nil
	case "downgrade":
		return p.parseDowngrade()
	case "break":
		name, token, err := parseName(p.plain[0])
		p.cmd.Op = &gate.Break{
			Name: name, Token: token, Request: s.request(p.options["request"]), Reason: "stuck",
			Lift: p.options["lift"] != "",
		}
		return err
	case "promote":
		name, _, err := parseName(p.plain[0])
		p.cmd.Op = &gate.Promote{Name: name, Request: s.request(p.options["request"]), Reason: "urgent"}
		return err
	case "resource":
		name, _, err := parseName(p.plain[0])
		resource := gate.Resource{Name: name, Labels: labelsOf(commaList(p.options["labels"])...)}
		p.cmd.Op = &gate.SetResource{Resource: resource, Remove: p.options["remove"] != ""}
		return err
	case "freeze":
		name, _, err := parseName(p.plain[0])
		op := &gate.SetFreeze{Name: name, ID: cmp.Or(p.options["id"], "f"), Reason: "stop"}
		p.cmd.Op = op
		return cmp.Or(err, p.durations(map[string]*time.Duration{"for": &op.For}))
	case "unfreeze":
		name, _, err := parseName(p.plain[0])
		p.cmd.Op = &gate.Unfreeze{Name: name, ID: p.options["id"], All: p.options["all"] != ""}
		return err
	case "reset":
		p.cmd.Op = &gate.ResetBuildNumber{Name: reference(p.plain[0])}
		return nil
	case "release-run":
		p.cmd.Op = &gate.ReleaseRun{Run: p.plain[0]}
		return nil
	case "term":
		term, err := strconv.ParseUint(p.plain[0], 10, 64)
		p.cmd.Op = &gate.StartTerm{Term: term, Leader: "n1", ClientURL: "http://n1"}
		return err
	case "expire":
		return s.parseExpire(p)
	}
	return fmt.Errorf("%w: command %q", errScenario, verb)
}

func (s *scenario) parseOpen(p *parsed) error {
	op := &gate.OpenSession{TTL: 10 * time.Second, Nonce: uint64(s.applied)}
	p.cmd.Op, p.as = op, p.plain[0]
	return p.durations(map[string]*time.Duration{"ttl": &op.TTL, "delay": &op.LockDelay})
}

func (s *scenario) parseAcquire(p *parsed) error {
	op := &gate.Acquire{Run: p.plain[0]}
	p.cmd.Op, p.as = op, p.options["as"]
	if p.options["open"] != "" {
		op.Open = &gate.OpenSession{TTL: 10 * time.Second}
	}
	for _, word := range p.plain[1:] {
		want, err := parseWant(word)
		if err != nil {
			return err
		}
		op.Wants = append(op.Wants, want)
	}
	op.Wants = gate.MergeWants(op.Wants)
	limit, err := p.number("limit")
	if err != nil {
		return err
	}
	op.Limit = uint32(limit)
	for i := range op.Wants {
		if limit > 1 && op.Wants[i].Name.Kind == gate.Reference {
			op.Wants[i].Mode = gate.Shared
		}
	}
	count, err := p.number("any")
	if err != nil {
		return err
	}
	op.Any = uint32(count)
	if _, private := p.options["ttl"]; private {
		op.Nonce = uint64(s.applied)
	}
	_, op.Persistent = p.options["persistent"]
	_, op.Latest = p.options["latest"]
	_, op.First = p.options["first"]
	_, op.UntilSuccess = p.options["until_success"]
	_, op.Extend = p.options["extend"]
	op.Outer = p.options["outer"]
	for _, ref := range commaList(p.options["through"]) {
		op.AddThrough(ref)
	}
	if where, selects := p.options["where"]; selects {
		op.Select = selectorOf(commaList(where)...)
	}
	if op.BuildNumber, err = p.number("build"); err != nil {
		return err
	}
	if op.Resume, err = p.number("resume"); err != nil {
		return err
	}
	return p.durations(map[string]*time.Duration{
		"ttl": &op.TTL, "wait": &op.Wait, "min_hold": &op.MinHold, "hold_for": &op.HoldFor,
		"keep_on_failure": &op.KeepOnFailure,
	})
}

func (p *parsed) parseDowngrade() error {
	want, err := parseWant(p.plain[1])
	if err != nil {
		return err
	}
	token, err := p.number("token")
	p.cmd.Op = &gate.Downgrade{Run: p.plain[0], Name: want.Name, Token: token, Mode: want.Mode, Scope: want.Scope}
	return err
}

// parseExpire reads what is over: sessions, "#" requests, "@" delays, "~" windows.
func (s *scenario) parseExpire(p *parsed) error {
	op := &gate.Expire{Term: s.model.counters.Term, Seen: s.model.counters.Restart}
	p.cmd.Op = op
	if _, ok := p.options["seen"]; ok {
		seen, err := p.number("seen")
		if err != nil {
			return err
		}
		op.Seen = seen
	}
	if _, ok := p.options["term"]; ok {
		term, err := p.number("term")
		if err != nil {
			return err
		}
		op.Term = term
	}
	for _, word := range p.plain {
		switch word[0] {
		case '#':
			op.Requests = append(op.Requests, s.request(word[1:]))
		case '@', '~':
			token, err := strconv.ParseUint(word[1:], 10, 64)
			if err != nil {
				return err
			}
			if word[0] == '@' {
				op.Delays = append(op.Delays, token)
			} else {
				op.Windows = append(op.Windows, token)
			}
		default:
			op.Sessions = append(op.Sessions, s.find(word).Number)
		}
	}
	return nil
}

// request resolves a request's number or its run.
func (s *scenario) request(word string) uint64 {
	if r, waits := s.model.waiting(word); waits {
		return r.Number
	}
	number, err := strconv.ParseUint(word, 10, 64)
	if err != nil {
		return 0
	}
	return number
}

// parseWant reads a name with ":shared" and ":tree" behind it.
func parseWant(word string) (gate.Want, error) {
	parts := strings.Split(word, ":")
	name, _, err := parseName(parts[0])
	want := gate.Want{Name: name}
	if slices.Contains(parts[1:], "shared") {
		want.Mode = gate.Shared
	}
	if slices.Contains(parts[1:], "tree") {
		want.Scope = gate.Tree
	}
	return want, err
}

func (p *parsed) number(option string) (uint64, error) {
	text, ok := p.options[option]
	if !ok {
		return 0, nil
	}
	return strconv.ParseUint(text, 10, 64)
}

func numbers(texts []string) ([]uint64, error) {
	var list []uint64
	for _, text := range texts {
		n, err := strconv.ParseUint(text, 10, 64)
		if err != nil {
			return nil, err
		}
		list = append(list, n)
	}
	return list, nil
}

func (p *parsed) durations(to map[string]*time.Duration) error {
	for option, d := range to {
		text, ok := p.options[option]
		if !ok {
			continue
		}
		var err error
		if *d, err = time.ParseDuration(text); err != nil {
			return err
		}
	}
	return nil
}
