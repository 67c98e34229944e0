// Package fence is "lockctl fence": on one machine, it keeps commands with different fencing tokens of
// a name from running at the same time. It uses no network.
//
// A directory has these files for each name, where HASH is the name's SHA-256 in hex:
//
//	HASH.json        the highest tokens, which outlive a reboot: {"name": ..., "token": 7, "slots": {"0": 9}}
//	HASH.lock        locked with flock(2) while the other files are changed or compared
//	HASH.job.RANDOM  describes a job that runs or waits, and is locked as long as that job lives
//
// A job raises the token and adds its own file in one step. It then waits until the older jobs are gone.
// Each job watches the token, and stops itself when that rises. So no job needs the right to signal
// another, and a pid that is stale or forged kills nothing.
//
// Start reading at execute.go.
package fence
