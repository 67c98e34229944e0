package httpapi_test

import (
	"fmt"
	"regexp"
	"strings"
	"time"

	"lockd/api"
)

// This file fills the tree site/lab, and some keys, with records in every state. Each of their texts
// contains a marker.

var markerPattern = regexp.MustCompile(`secret-[a-z0-9-]+`)

const (
	secretKey     = "site/lab/secret-key"
	secretRef     = "site/lab/secret-ref"
	secretEnded   = "site/lab/secret-ended"
	secretGroup   = "site/lab/secret-group"
	secretDevice  = secretGroup + "/secret-device"
	secretStopped = "site/lab/secret-stopped"
	// openDevice and openFixed are outside the tree.
	openFixed  = "site/other/fixed"
	openDevice = "site/other/device"

	andWait = `,"wait":"1h","poll":"0s"`
)

// secrets plants the markers, and remembers them.
type secrets struct {
	owner, operator *harness
	markers         []string
	// sessions are those of the runs.
	sessions map[string]string
}

func plantSecrets(h *harness) *secrets {
	s := &secrets{
		owner: h.user("secret-owner", "break *"), operator: h.user("secret-operator", "break *"),
		markers: []string{"secret-owner", "secret-operator"}, sessions: make(map[string]string),
	}
	s.plantQueue("keys", `"key":"`+secretKey+`"`)
	s.plantQueue("locks", `"ref":"`+secretRef+`"`)
	s.plantEndings()
	s.plantTreeLock()
	s.plantResources()
	s.plantFreezes()
	public := h.user("public", "lock *")
	s.plantHotfixesAcrossTheBorder(public)
	s.plantAcrossTheBorder(public)
	return s
}

// post sends fields in which each @ becomes a marker that begins with the word what.
func (s *secrets) post(user *harness, path, what, fields string) *answer {
	body := "{" + strings.ReplaceAll(fields, "@", "secret-"+what) + "}"
	s.markers = append(s.markers, markerPattern.FindAllString(body, -1)...)
	if strings.HasSuffix(path, "/acquire") {
		body = lasting(body)
	}
	return user.post("/v1/"+path, body)
}

func (s *secrets) open(run, ttl string) {
	var opened api.SessionOpened
	fields := `"ttl":"` + ttl + `","lock_delay":"60s","client":{"name":"@-program","host":"@-host"}`
	s.post(s.owner, "sessions", run, fields).is(201).read(&opened)
	s.sessions[run] = opened.ID
}

// acquire asks for keys or locks in the session of the run.
func (s *secrets) acquire(kind, run, fields string) *answer {
	if s.sessions[run] == "" {
		s.open(run, "24h")
	}
	return s.post(s.owner, kind+"/acquire", run,
		fields+`,"run_id":"@","reason":"@-reason","session":"`+s.sessions[run]+`"`)
}

func (s *secrets) release(kind, run, fields string) {
	s.post(s.owner, kind+"/release", run, fields+`,"run_id":"@","session":"`+s.sessions[run]+`"`).is(200)
}

func (s *secrets) run(run string) (state api.RunState) {
	s.owner.get("/v1/runs/secret-" + run).is(200).read(&state)
	return state
}

// intervene breaks or promotes.
func (s *secrets) intervene(path, run, fields string) {
	s.post(s.operator, path, run+"-by",
		fields+`,"reason":"@-reason","client":{"name":"@-program","host":"@-host"}`).is(200)
}

// plantQueue gives a name a failure in its history, a holder, and requests of each rank.
func (s *secrets) plantQueue(kind, name string) {
	s.acquire(kind, kind+"-failed", name).is(200)
	s.release(kind, kind+"-failed", name+`,"failure":"@-failure"`)
	s.acquire(kind, kind+"-holder", name).is(200)
	s.acquire(kind, kind+"-waiter", name+andWait).is(202)
	s.acquire(kind, kind+"-first", name+andWait+`,"first":true`).is(202)
	s.acquire(kind, kind+"-withdrawn", name+andWait).is(202)
	s.release(kind, kind+"-withdrawn", name)
	promoted := kind + "-promoted"
	s.acquire(kind, promoted, name+andWait).is(202)
	s.intervene("promote", promoted, fmt.Sprintf(`%s,"request":%d`, name, s.run(promoted).Request.Request))
}

// plantEndings leaves lock delays after a break and an expiry, a window, a kept hold, and a run that is stopping.
func (s *secrets) plantEndings() {
	const name = `"ref":"` + secretEnded + `"`
	s.open("expired", "1s")
	s.acquire("locks", "expired", name+`,"limit":4`).is(200)
	time.Sleep(2 * time.Second)
	s.acquire("locks", "broken", name+`,"limit":4`).is(200)
	s.intervene("locks/break", "broken", fmt.Sprintf(`%s,"token":%d`, name, s.run("broken").Holds[0].Token))
	s.acquire("locks", "window", name+`,"limit":4,"min_hold":"1h"`).is(200)
	s.release("locks", "window", name)
	s.acquire("locks", "kept", name+`,"limit":4,"keep_on_failure":"1h"`).is(200)
	s.release("locks", "kept", name+`,"failure":"@-failure"`)
	// A shared hold has no lock delay, so its name waits for the run to stop.
	const shared = `"ref":"` + secretEnded + `/shared"`
	s.acquire("locks", "stopping", shared+`,"mode":"shared"`).is(200)
	s.intervene("locks/break", "stopping", fmt.Sprintf(`%s,"token":%d`, shared, s.run("stopping").Holds[0].Token))
}

func (s *secrets) plantTreeLock() {
	const tree = "site/lab/secret-frozen"
	s.acquire("locks", "freeze", `"ref":"`+tree+`","scope":"tree","persistent":true`+andWait).is(200)
	s.acquire("locks", "hotfix", `"ref":"`+tree+`/@-ref","through":"`+tree+`"`).is(200)
	s.acquire("locks", "tree-waiter", `"ref":"`+tree+`","scope":"tree"`+andWait).is(202)
}

// plantFreezes leaves a removed freeze, a lifted hold, and two freezes with a nested hotfix and a frozen request.
func (s *secrets) plantFreezes() {
	const name = `"ref":"` + secretStopped + `"`
	s.acquire("locks", "lifted", name+`,"persistent":true`).is(200)
	s.intervene("locks/break", "lifted", fmt.Sprintf(`%s,"lift":true,"token":%d`, name, s.run("lifted").Holds[0].Token))
	s.post(s.owner, "freezes/set", "removed", name+`,"id":"@-id","reason":"@-reason"`).is(200)
	s.post(s.operator, "freezes/remove", "", name).is(200)
	s.intervene("freezes/set", "stop", name+`,"id":"@-id"`)
	s.intervene("freezes/set", "stop2", name+`,"id":"@-id"`)
	s.intervene("freezes/set", "repair", `"ref":"`+secretDevice+`","id":"@-id"`)
	s.acquire("locks", "stopped", name+andWait).is(202)
	s.acquire("locks", "nested", `"ref":"`+secretStopped+`/db","scope":"tree","outer_run_id":"@-outer",`+
		`"through":"`+secretStopped+`","also_through":["`+secretStopped+`/db/@-also"]`).is(200)
}

// plantHotfixesAcrossTheBorder adds a hold and a request in site/other that go through references in site/lab.
func (s *secrets) plantHotfixesAcrossTheBorder(public *harness) {
	const fields = `,"refs":[{"ref":"site/lab/@/@-db"},{"ref":"` + openFixed + `"}],"reason":"why","ttl":"24h",` +
		`"through":"site/lab/@","also_through":["site/lab/@/@-db"]` + andWait
	s.post(public, "locks/acquire", "fix", `"run_id":"fix"`+fields).is(200)
	s.post(public, "locks/acquire", "fix", `"run_id":"next-fix"`+fields).is(202)
}

// plantResources books a device. Selectors wait for it at each reference above, and one is parked.
func (s *secrets) plantResources() {
	const gone = `"ref":"` + secretGroup + `/gone"`
	s.post(s.owner, "resources/set", "", `"ref":"`+secretDevice+`","labels":{"@label":"@value"}`).is(200)
	s.post(s.owner, "resources/set", "", gone+`,"labels":{"@label":"@gone"}`).is(200)
	s.acquire("locks", "booking", `"ref":"`+secretDevice+`","persistent":true,"hold_for":"1h"`+andWait).is(200)
	s.acquire("locks", "selected", `"ref":"site/lab","where":[]`).is(200)
	s.acquire("locks", "parked", `"ref":"site/lab","where":["secret-label=secret-gone"]`+andWait).is(202)
	s.post(s.owner, "resources/remove", "", gone).is(200)
	s.acquire("locks", "pool", `"any":1,"refs":[{"ref":"`+secretDevice+`"},{`+gone+`}]`+andWait).is(202)
	for i, ref := range []string{"site", "site/lab", secretGroup} {
		const where = `,"where":["secret-label=secret-value","rack!=@-condition"]`
		s.acquire("locks", fmt.Sprint("selector", i), `"ref":"`+ref+`"`+where+andWait).is(202)
	}
}

// plantAcrossTheBorder adds runs that a reader of site/other sees, and that hold or wait in site/lab, too.
// The hold on site itself covers nothing below.
func (s *secrets) plantAcrossTheBorder(public *harness) {
	const waits = `,"ttl":"24h"` + andWait
	s.post(s.owner, "resources/set", "", `"ref":"`+openDevice+`"`).is(200)
	s.acquire("locks", "above", `"ref":"site"`).is(200)
	s.acquire("locks", "above-waiter", `"ref":"site"`+andWait).is(202)
	s.post(public, "locks/acquire", "both", `"run_id":"both","refs":[{"ref":"site/lab/@"},{"ref":"site/other"}]`).is(200)
	s.post(public, "locks/acquire", "",
		`"run_id":"both","refs":[{"ref":"`+secretRef+`"},{"ref":"`+openDevice+`"}]`+waits).is(202)
	s.post(public, "locks/acquire", "duplicate", `"run_id":"both","session":"`+public.open("24h")+`",`+
		`"refs":[{"ref":"site/lab/@"},{"ref":"`+openDevice+`"}]`+andWait).is(202)
	s.post(public, "locks/acquire", "", `"run_id":"tree","ref":"site","scope":"tree"`+waits).is(202)
}

// takeAway breaks a hold of the session in samples, which streams report to those who watch the session.
func (s *secrets) takeAway() {
	token := s.run("locks-holder").Holds[0].Token
	s.post(s.operator, "locks/break", "late", fmt.Sprintf(`"ref":%q,"token":%d,"reason":"@"`, secretRef, token)).is(200)
}

// samples returns what a caller might send who has guessed the names.
func (s *secrets) samples() samples {
	session := []any{s.sessions["locks-holder"]}
	return samples{
		"ref": {secretRef, secretEnded, secretGroup, secretDevice, secretStopped, "site", "site/lab", openDevice,
			openFixed},
		"key":    {secretKey},
		"prefix": {"site", "site/", "site/lab/", "site/lab/secret-frozen/"},
		"search": {"secret", "site/lab/secret-frozen/x"},
		"after":  {"site/lab", "ref:site", "site//"},
		"where":  {"secret-label=secret-value"},
		"run_id": {"secret-locks-holder", "secret-keys-promoted", "secret-selector0", "both", "tree", "next-fix"},
		"user":   {"secret-owner", "public"},
		"name":   {"secret-owner"},
		"id":     session, "ids": session, "session": session,
		"reason": {"why"}, "failure": {"why"}, "through": {"site"}, "kind": {"broken"}, "outer_run_id": {"secret-nested"},

		"Last-Event-ID": {"1-0"},
		"ID":            {"secret-locks-holder"}, "Operation": {"plan"}, "Who": {"me"}, "Created": {time.Now()},

		"Fleet-Lock-Protocol": {"true"},
		"base":                {"site/lab/limit/1"},
		"client_params":       {map[string]any{"id": "machine", "group": "secret-ref"}},
	}
}
