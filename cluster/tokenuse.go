package cluster

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"lockd/fsm/access"
	"lockd/gate"
	"lockd/internal/chans"
)

// usePause is the least time between two log entries in which one node reports the use of API tokens.
const usePause = time.Second

// usedTokens collects the API tokens whose use the registry does not know yet. It is safe for concurrent use.
type usedTokens struct {
	// added holds a value when pending may be not empty.
	added chan struct{}

	mu      sync.Mutex
	pending map[access.Token]bool
}

func newUsedTokens() *usedTokens {
	return &usedTokens{added: make(chan struct{}, 1), pending: make(map[access.Token]bool)}
}

func (u *usedTokens) add(tokens ...access.Token) {
	u.mu.Lock()
	defer u.mu.Unlock()
	for _, t := range tokens {
		u.pending[t] = true
		chans.TrySend(u.added, struct{}{})
	}
}

func (u *usedTokens) takeAll() []access.Token {
	u.mu.Lock()
	defer u.mu.Unlock()
	tokens := slices.Collect(maps.Keys(u.pending))
	clear(u.pending)
	return tokens
}

// NoteUse records that a caller has used its API token. It does not block, and causes about one log entry
// for each token and day.
func (n *Node) NoteUse(caller gate.Caller) {
	if t := access.TokenOf(caller); n.isNewUse(t) {
		n.used.add(t)
	}
}

func (n *Node) isNewUse(t access.Token) bool {
	return n.Users().NeedsNote(t, n.env.ClusterClock.Wall())
}

// reportUses commits what NoteUse has collected, until the node stops.
func (n *Node) reportUses() {
	for chans.Await(n.env.Running, n.used.added) {
		tokens := slices.DeleteFunc(n.used.takeAll(), func(t access.Token) bool { return !n.isNewUse(t) })
		for part := range slices.Chunk(tokens, access.MaxTokens) {
			ctx, cancel := context.WithTimeout(n.env.Running, n.env.Timing.LongestWait())
			note := &access.Command{Caller: gate.Caller{User: access.Root}, Op: &access.NoteUse{Tokens: part}}
			if _, err := n.ChangeUsers(ctx, note); err != nil {
				n.used.add(part...)
			}
			cancel()
		}
		chans.Sleep(n.env.Running, usePause)
	}
}
