package attack

import (
	"fmt"
	"net/http"
	"strings"
)

// These attacks fill what the cluster keeps of commands that are over.
var replyAttacks = []attack{
	{
		name: "stored-refusals", typical: true, short: true, run: storedRefusals,
		what: "3 000 tries with sequence numbers are refused in one message, each because of 1 000 holders",
	},
	{
		name: "stored-grants", run: storedGrants,
		what: "100 000 answers with 64 references each are never acknowledged",
	},
	{
		name: "long-histories", run: longHistories,
		what: "16 000 long names get eight endings each, with long reasons",
	},
	{
		name: "unread-refusals", typical: true, run: unreadRefusals,
		what: "20 streams ask 4 000 times for 64 references with long reasons that others hold, and read no answer",
	},
}

func storedRefusals(a *attacker) string {
	session, s := a.session("10m"), a.stream(0)
	s.must(succeeded, 1000, func(i int) request {
		return post("/v1/locks/acquire", `{"run_id":"sharer-%d","session":%q,"ref":"shared","mode":"shared","reason":%q}`, i, session, strings.Repeat("r", 500))
	})
	sessions := []string{a.session("10m"), a.session("10m"), a.session("10m")}
	a.strike()
	s.must(occupied, a.size(3000), func(i int) request {
		return post("/v1/locks/acquire", `{"run_id":"attacker","session":%q,"seq":%d,"ref":"shared"}`, sessions[i%3], i/3+1)
	})
	return ""
}

func storedGrants(a *attacker) string {
	const sessions, answers = 100, 1000
	var ids []string
	for range sessions {
		ids = append(ids, a.session("10m"))
	}
	got := a.stream(0).send(sessions*answers, func(i int) request {
		return post("/v1/locks/acquire", `{"run_id":"attacker-%d","session":%q,"seq":%d,"refs":[%s]}`,
			i%sessions, ids[i%sessions], i/sessions+1, strings.ReplaceAll(namesOf(64, "exclusive"), "crowd", fmt.Sprint(i%sessions)))
	})
	// The cluster may refuse the later commands to protect its memory.
	stored := max(got[succeeded], 10_000)
	a.expect("the acquires", got, tally{succeeded: stored, overloaded: sessions*answers - stored})
	a.awaitRise(0, stored, storedAnswers)
	return ""
}

func longHistories(a *attacker) string {
	s := a.stream(0)
	for range 8 {
		session := a.session("10m")
		s.must(succeeded, 16_000, func(i int) request {
			return post("/v1/keys/acquire", `{"run_id":"attacker","session":%q,"key":"%s%d","reason":%q}`,
				session, strings.Repeat("k", 500), i, strings.Repeat("r", 500))
		})
		a.must(http.StatusOK, 0, request{http.MethodDelete, "/v1/sessions/" + session, ""})
		a.awaitGone(0, holds) // else the next round would meet holds that have not ended yet
	}
	return ""
}

func unreadRefusals(a *attacker) string {
	session, s := a.session("10m"), a.stream(0)
	s.must(succeeded, 64, func(i int) request {
		return post("/v1/locks/acquire", `{"run_id":"%s","session":%q,"ref":"crowd/%d","reason":%q}`, strings.Repeat("h", 120), session, i, strings.Repeat("r", 500))
	})
	try := post("/v1/locks/acquire", `{"persistent":true,"run_id":"attacker","refs":[%s]}`, namesOf(64, "exclusive"))
	const streams = 20
	others := make([]int, len(a.nodes))
	for node := range a.nodes {
		others[node] = a.rise(node, openStreams)
	}
	a.strike()
	for i := range streams {
		unread := stream{ctx: a.ctx, conn: a.dialStream(i % len(a.nodes))}
		a.check(unread.conn != nil, "stream %d did not open", i)
		if unread.conn == nil {
			continue
		}
		// The node stops reading, too.
		a.running.Go(func() {
			for range 4000 {
				unread.message.add(try)
				if unread.message.Len() > maxMessageBytes {
					unread.flush()
				}
			}
			unread.flush()
		})
	}
	// A node counts a response when it writes it, so the size of the kernel's buffers decides the count.
	// That the node cuts the streams off shows that the refusals have filled those buffers.
	for node := range a.nodes {
		a.awaitRise(node, streams/len(a.nodes), responses("POST /v1/locks/acquire", http.StatusConflict))
		a.await(fmt.Sprintf("the fall of %sat %s", openStreams, a.nodes[node].Name), 0, func() int {
			return others[node] - a.rise(node, openStreams)
		})
	}
	return ""
}
