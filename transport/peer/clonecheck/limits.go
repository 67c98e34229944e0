package clonecheck

import "time"

// DefaultInterval is what remains of the 10 s that users are promised. Two members go on with their
// number until they notice that their meeting has fallen silent, and disks get a second.
const DefaultInterval = 10*time.Second - silenceTimeout - time.Second

// The limits of a meeting.
const (
	// maxMessageBytes limits one message. A refusal is the longest, with up to 1 000 bytes.
	maxMessageBytes = 4096
	// maxQueued limits the messages of one connection that wait to be written or read.
	maxQueued = 64
	// maxQuestions limits the questions of the other side that wait for an answer. Each new
	// meeting asks one for each other member.
	maxQuestions = 64

	// aliveEvery is the time between two signs of life. A connection ends after silenceTimeout
	// without any.
	aliveEvery     = time.Second
	silenceTimeout = 3 * time.Second
	// writeTimeout limits one write.
	writeTimeout = 3 * time.Second

	// pingTimeout limits one ping. A process that misses pingAttempts in a row is forgotten. The
	// second ping finds out whether it was this process that was suspended.
	pingTimeout  = 700 * time.Millisecond
	pingAttempts = 2
	// questionTimeout limits a question about another member, which may need to be pinged.
	questionTimeout = 2*pingAttempts*pingTimeout + 200*time.Millisecond
	// agreeEvery is the time between two questions about the same member, and agreeTimeout limits
	// all of them.
	agreeEvery   = 50 * time.Millisecond
	agreeTimeout = 3 * time.Second

	// stepTimeout limits the wait for the other side's next message, which may need answers from
	// other members. The wait for a message that needs a disk has no limit.
	stepTimeout = 10 * time.Second
	// slowWrite is how long a write takes before two processes that have met earlier stop waiting for
	// it, see Meeting.resume.
	slowWrite = 100 * time.Millisecond
	// refusalTimeout is how long a connection stays open to deliver a refusal.
	refusalTimeout = time.Second
	// firstRoundTimeout limits FirstRound.
	firstRoundTimeout = 5 * time.Second
)
