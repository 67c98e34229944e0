package supervise

// state is what the supervisor is doing with its job. DESIGN.md explains each state and event, and a
// test compares its table with transitions.
type state string

const (
	running  state = "running"
	deciding state = "deciding"
	waiting  state = "waiting"
	clearing state = "clearing"
	detached state = "detached"
	stopping state = "stopping"
	killing  state = "killing"
	finished state = "finished"
)

type event string

const (
	commandExited event = "CMD has exited"
	jobCancelled  event = "the job is cancelled"
	commandFailed event = "CMD has failed"
	restMayStay   event = "the rest may stay"
	restIsWork    event = "the rest is work"
	stopOrdered   event = "a stop is ordered"
	timeIsUp      event = "time is up"
	nothingLeft   event = "nothing is left"
)

// transitions has the next state for each event and state. In all other cases the state stays.
var transitions = map[event]map[state]state{
	commandExited: {running: deciding},
	jobCancelled:  {deciding: stopping, waiting: stopping, clearing: stopping},
	commandFailed: {deciding: clearing},
	restMayStay:   {waiting: detached, clearing: detached},
	restIsWork:    {deciding: waiting},
	stopOrdered:   {running: stopping, deciding: stopping, waiting: stopping, clearing: stopping, detached: stopping},
	timeIsUp: {
		running: killing, deciding: killing, waiting: killing, clearing: killing, detached: killing, stopping: killing,
	},
	nothingLeft: {
		deciding: finished, waiting: finished, clearing: finished, detached: finished, stopping: finished,
		killing: finished,
	},
}
