// Command callers takes locks from many goroutines, as a user's program does: with lockd's client,
// with etcd's client, or with net/http and encoding/json at lockd, at etcd's gateway or at Consul. It is also both
// ends of [lockd/bench/peers/floor].
//
//	callers lockd|etcd|floor|http|gateway|consul
//	callers serve-floor ADDRESS FILE [FOLLOWER...]
//
// The programs beside it do the same in Python, TypeScript and Java, with the etcd clients
// for Python and Node.js, and with Curator for ZooKeeper. build.sh builds them all, and
// [lockd/bench/workload.Program] describes their input and output.
package main
