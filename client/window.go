package client

import "context"

// window limits the commands of a session that the cluster is working on. The cluster keeps only so
// many responses for a session, and refuses further commands (rule 12). Thousands of callers would
// spend their time repeating those.
//
// A command leaves the window as soon as it waits for something else, such as a lock. Otherwise it
// could keep out the release that it waits for.
type window chan struct{}

// enter waits until the window has room. The calling goroutine must then call leave at least once.
func (w window) enter(ctx context.Context) (leave func(), err error) {
	select {
	case w <- struct{}{}:
	case <-ctx.Done():
		return nil, &unansweredError{cause: ended(ctx)}
	}
	inside := true
	return func() {
		if inside {
			inside = false
			<-w
		}
	}, nil
}
