package attack

import (
	"time"

	"lockd/gate"
)

const (
	// Ordinary clients call from one address, and the attacker from another.
	ordinaryAddr = "127.0.0.1"
	attackerAddr = "127.0.0.9"

	// An ordinary client takes and gives back its lock every cycleEvery.
	cycleEvery = 50 * time.Millisecond
	// sessionTTL is the TTL of the sessions that ordinary clients keep alive.
	sessionTTL = 5 * time.Second
	keepEvery  = sessionTTL / 3
	// answerTime is how long an ordinary client waits for an answer before it asks again, and
	// retryPause the pause between two attempts.
	answerTime = 3 * time.Second
	retryPause = 20 * time.Millisecond

	// The attacks begin when the ordinary clients have done startCycles, which takes at most
	// startTime.
	startCycles = 50
	startTime   = 30 * time.Second
	// attackTime stops an attack that hangs. The measurement goes on for aftermath, so that sessions
	// that the attack has cost are found.
	attackTime = 10 * time.Minute
	aftermath  = sessionTTL + time.Second
	// An attack looks for signs of its load every proofPoll, and gives up after proofTime without progress.
	proofTime = time.Minute
	proofPoll = 100 * time.Millisecond
	// ordinaryUse bounds the holds and the sessions of the ordinary clients.
	ordinaryUse = 10
	// queueShare is how many requests of one address may wait for one name.
	queueShare = gate.MaxQueue / gate.Share
	// dialTime limits how long an attacker waits for a connection.
	dialTime = 10 * time.Second
	// restartTime limits how long the nodes take to be ready again.
	restartTime = 30 * time.Second

	// A node is told to use at most nodeMemory, and killed when it needs killFactor times as
	// much, as in a container of that size.
	nodeMemory = 2 << 30
	killFactor = 1.1
	// memoryPoll is how often the memory of a node is read.
	memoryPoll = 20 * time.Millisecond

	// maxShortP99 limits the p99 of ordinary clients in the short form. In full size the p99 is only
	// reported, because it measures the machine.
	maxShortP99 = 3 * time.Second

	// An attacker's stream has at most maxInFlight unanswered requests, which leave in messages
	// about maxMessageBytes. A node takes api.MaxStreamBytes.
	maxInFlight     = 4000
	maxMessageBytes = 160 << 10
)
