package stream

import (
	"context"
	"errors"
	"sync"

	"lockd/api"
	"lockd/cluster"
	"lockd/gate"
	"lockd/transport/httpapi/internal/readmodel"
)

// sessionWatcher tells streams what their sessions lose: holds that are broken or moved, and
// the sessions themselves. A stream's sessions are those that were opened or kept alive over
// it. Keepalives report the same losses, but later.
type sessionWatcher struct {
	node Node

	mu sync.Mutex
	// sessions are the watched sessions.
	sessions map[gate.SessionID]*watchedSession
	// stop stops the goroutine that reads the node's events. It runs while a session is
	// watched.
	stop    context.CancelFunc
	running sync.WaitGroup
}

type watchedSession struct {
	id gate.SessionID
	// lost is how many lost holds the streams know of.
	lost    uint64
	streams map[*stream]struct{}
}

// watch tells s what the session loses from now on. The client knows of `lost` losses.
func (w *sessionWatcher) watch(s *stream, id gate.SessionID, lost uint64) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if s.watched[id] || s.ctx.Err() != nil || len(s.watched) >= maxWatched {
		return
	}
	s.watched[id] = true
	session := w.sessions[id]
	if session == nil {
		session = &watchedSession{id: id, lost: lost, streams: make(map[*stream]struct{})}
		w.sessions[id] = session
	}
	session.streams[s] = struct{}{}
	if w.stop != nil {
		return
	}
	subscription, err := w.subscribe()
	if err != nil {
		panic("httpapi: a subscription from now on failed: " + err.Error())
	}
	var ctx context.Context
	ctx, w.stop = context.WithCancel(context.Background())
	w.running.Go(func() { w.run(ctx, subscription) })
}

// forget removes a stream that has closed.
func (w *sessionWatcher) forget(s *stream) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for id := range s.watched {
		if session := w.sessions[id]; session != nil {
			delete(session.streams, s)
			w.removeUnused(session)
		}
	}
}

// removeUnused removes a session that no stream watches. The caller holds w.mu.
func (w *sessionWatcher) removeUnused(session *watchedSession) {
	if len(session.streams) == 0 {
		delete(w.sessions, session.id)
	}
	if len(w.sessions) == 0 && w.stop != nil {
		w.stop()
		w.stop = nil
	}
}

func (w *sessionWatcher) subscribe() (*cluster.Subscription, error) {
	return w.node.Events().Subscribe(cluster.EventID{},
		gate.EventSessionClosed, gate.EventSessionEnded, gate.EventBroken, gate.EventMoved, gate.EventReleased)
}

// run handles events until ctx is done. Keepalives report the losses that it misses.
func (w *sessionWatcher) run(ctx context.Context, subscription *cluster.Subscription) {
	for {
		events, err := subscription.Next(ctx)
		if errors.Is(err, cluster.ErrTooOld) {
			subscription, err = w.subscribe()
		}
		if err != nil {
			return
		}
		for i := range events {
			w.handle(&events[i].Event)
		}
	}
}

func (w *sessionWatcher) handle(e *gate.Event) {
	w.mu.Lock()
	defer w.mu.Unlock()
	switch e.Kind {
	case gate.EventSessionClosed:
		w.sessionEnded(w.sessions[e.Session], "closed")
	case gate.EventSessionEnded:
		w.sessionEnded(w.sessions[e.Session], "expired")
	case gate.EventBroken, gate.EventMoved, gate.EventReleased:
		if session := w.sessions[e.LostBy]; session != nil && e.Lost > session.lost {
			session.lost = e.Lost
			session.report(&api.StreamLoss{Session: session.id.String(), Lost: e.Lost, Event: readmodel.Event(e)})
		}
	}
}

// sessionEnded reports the end of a session, if it is watched. The caller holds w.mu.
func (w *sessionWatcher) sessionEnded(session *watchedSession, how string) {
	if session == nil {
		return
	}
	session.report(&api.StreamLoss{Session: session.id.String(), Ended: how})
	for s := range session.streams {
		delete(s.watched, session.id)
	}
	clear(session.streams)
	w.removeUnused(session)
}

func (w *watchedSession) report(loss *api.StreamLoss) {
	for s := range w.streams {
		s.reportLoss(loss)
	}
}
