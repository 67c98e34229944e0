// Package floor is the least that a durable lock service could do for one caller: each command takes one round trip
// over TCP and one sync. With several copies, the first server also passes the command to the others, and responds when
// a majority has synced it. There is no HTTP, no encoding and no lock table.
package floor
