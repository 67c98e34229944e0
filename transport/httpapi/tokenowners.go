package httpapi

import (
	"sync"
	"sync/atomic"

	"lockd/fsm/access"
	"lockd/gate"
)

// tokenOwners remembers whose API tokens this process has seen in the registry, which forgets a revoked token. It
// serves only the log, and grants nothing. The zero value is ready for concurrent use.
type tokenOwners struct {
	learned atomic.Pointer[access.Registry]

	mu     sync.Mutex
	byHash map[access.Hash]gate.User
}

// learn records the tokens in users. It takes no lock unless the registry has changed.
func (o *tokenOwners) learn(users *access.Registry) {
	if o.learned.Load() == users {
		return
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.byHash == nil || len(o.byHash) > maxTokenOwners {
		o.byHash = make(map[access.Hash]gate.User)
	}
	for user := range users.All() {
		id := user.ID()
		o.byHash[user.Token], o.byHash[user.Former] = id, id
	}
	o.learned.Store(users)
}

// of returns the user who had the token, or gate.Nobody.
func (o *tokenOwners) of(token access.Hash) gate.User {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.byHash[token]
}
