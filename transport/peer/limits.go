package peer

import "time"

// The limits of the peer port.
const (
	// MaxRequestBytes and MaxAnswerBytes limit the payload of one request and of one answer.
	// A node must hold a request in memory before it can tell what that is worth.
	MaxRequestBytes = 1 << 20
	MaxAnswerBytes  = 16 << 20
	// MaxClusterIDBytes limits a cluster id.
	MaxClusterIDBytes = 128
	// maxHandshakeBytes limits the JSON of a hello or welcome. An address book has up to
	// 350 bytes for each of its members.
	maxHandshakeBytes = 32 << 10

	// maxRequestQueueBytes limits the requests of one connection that wait to be
	// written. Send returns ErrQueueFull beyond it.
	maxRequestQueueBytes = 32 * MaxRequestBytes
	// maxAnswerQueueBytes limits the answers of one connection that wait to be
	// written. The connection ends beyond it.
	maxAnswerQueueBytes = 4 * MaxAnswerBytes
	// maxOutstanding limits the unanswered requests of one connection.
	maxOutstanding = 1 << 20
	// maxDestinations limits the members that Send keeps a link to, and the host names
	// whose addresses are remembered.
	maxDestinations = 256
	// maxAccepted limits the open connections that other nodes have dialled, and
	// maxAcceptedFrom those from one IP address: a node that opens too many must leave some
	// for the others. Nine nodes that share an address need about 80.
	maxAccepted     = 256
	maxAcceptedFrom = 96
	// maxRaftPool limits the idle raft connections to each node.
	maxRaftPool = 3
	// maxOutsiders limits the callers that Peer.Outsiders lists.
	maxOutsiders = 16
	// maxStopped limits the reports that wait in Peer.Stopped.
	maxStopped = 64

	// writeChunkBytes is written under one deadline of writeTimeouts PingTimeouts.
	writeChunkBytes = 256 << 10
	writeTimeouts   = 2
	// readBufferBytes is the size of a link's read buffer.
	readBufferBytes = 64 << 10
	// snapshotBytesPerTimeout is how much of a message of raft must arrive within one
	// RPCTimeout.
	snapshotBytesPerTimeout = 64 << 10
	// sentBytesPerTimeout is for how much of a message the sender allows one more RPCTimeout. A new
	// TCP connection needs five round trips for it.
	sentBytesPerTimeout = 256 << 10
	// snapshotPatience is how long the sender of a snapshot waits for the receiver to read on, and
	// for its response. The receiver's disk may stand still for minutes.
	snapshotPatience = 5 * time.Minute
	// maxDescriptionBytes limits what precedes a snapshot, and maxRPCBytes every other
	// message of raft.
	maxDescriptionBytes = 64 << 10
	maxRPCBytes         = 8 << 20
	// maxRPCValues limits the values in a message. It may have 8192 log entries of 13 values each.
	maxRPCValues = 128 << 10
	// maxLargeRPCs limits the messages with more than largeRPCBytes or largeRPCValues that arrive at
	// the same time. A node gets such messages from the leader only, one after the other.
	maxLargeRPCs   = 8
	largeRPCBytes  = 256 << 10
	largeRPCValues = 4096

	// acceptTimeout limits the two round trips up to the hello of an accepted connection, and then
	// the write of the welcome.
	acceptTimeout = 2 * time.Second
	// stalledAfter is how long a handshake must have waited in vain to count as stalled.
	stalledAfter = acceptTimeout * 3 / 4
	// outsiderMemory is how long Peer.Outsiders lists a caller. It spans several of its greetings.
	outsiderMemory = 10 * time.Second
	// redialAfter is the least time between two dials to the same address.
	redialAfter = 100 * time.Millisecond
	// greetEvery is the time between two greetings of a node, and greetRetry the time after
	// one that failed or has led to no meeting yet. The end of a meeting and a new address start greetings
	// at once.
	greetEvery = time.Minute
	greetRetry = time.Second
	// saveRetry is the pause after a failed write of the address book.
	saveRetry = time.Second
	// forgetEvery is the time between two checks whether a member has left the cluster.
	forgetEvery = time.Second
	// lookupEvery is how long the address of a host name is used before it is looked up
	// again. A look-up may take lookupTimeout.
	lookupEvery   = 10 * time.Second
	lookupTimeout = 30 * time.Second
	// meetAgain is enough time for two members to connect again, with round trips of 300 ms.
	meetAgain = 3 * time.Second
	// acceptRetry is the pause after a failed accept, for example when the process
	// has no file descriptors left.
	acceptRetry = 50 * time.Millisecond
)

// probePauses has the pause before each dial that looks for a stopped process, see Peer.Stopped.
var probePauses = [...]time.Duration{
	0, 10 * time.Millisecond, 20 * time.Millisecond, 40 * time.Millisecond,
	80 * time.Millisecond, 100 * time.Millisecond,
}
