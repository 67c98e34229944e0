package cluster

// A Link carries requests between nodes. Implementations: transport/peer
// (TCP/TLS), and an in-memory one in tests.
type Link interface {
	// Send sends one request to a member. A non-nil
	// error means that no byte was sent: the request was not applied. Otherwise
	// answer is called from one goroutine, in order: with each answer frame
	// (last is false), with the final one (last is true), or once with an error
	// (the connection is lost, the outcome unknown; last is true). It must not
	// block. Its payload is the receiver's to keep.
	//
	// Send does not keep payload after it returns. cancel ends the request:
	// answer is not called any more once cancel has returned and a call that
	// was in progress is over; it is safe to call more than once.
	Send(member string, kind byte, payload []byte,
		answer func(payload []byte, last bool, err error)) (cancel func(), err error)
}

// A StopReporter is a Link that can tell when the process of a member has stopped. The other members
// then replace a leader at once, and not after Timing.Heartbeat.
type StopReporter interface {
	// Stopped delivers the id of a member whose port refuses connections. A wrong report costs
	// nothing while a majority hears that member.
	Stopped() <-chan string
}
