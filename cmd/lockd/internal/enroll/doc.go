// Package enroll makes a machine a member of a cluster. It writes the files of the data directory that
// say so: the member's identity, the cluster key and the addresses of the other members.
//
// Each way into a cluster is a method of Dir, in a file of its own:
//
//	init.go     lockd init         founds a cluster
//	join.go     lockd join         joins one with a join token
//	restore.go  lockd init --from  founds one from a backup
//	recover.go  lockd recover      founds one from the data of a surviving member
//	floor.go                       says where the tokens of those two begin
//	open.go     lockd              reads the files; an empty directory needs --initial-cluster or --dev
//
// guard.go keeps init and recover from harming a cluster that still runs.
// Before join writes anything, reach.go checks the network in both directions. repeat.go has what init
// and join do on a machine that is a member already. inspect.go serves 'lockd check-config', and
// setaside.go serves 'lockd set-aside'. If a log entry hits a bug, drop.go tells the operator what recover
// would drop, and rehearse.go checks that this would help.
//
// A Dir locks the directory before it writes a member's files, and keeps the lock for the node that the
// caller starts afterwards. Only Recover and SetAside change the log of a member. The package starts no
// node: a newcomer's node asks the leader to add it when it runs (cluster.Node).
//
// Start reading at Dir in dir.go.
package enroll
