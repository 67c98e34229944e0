// Package backup writes and verifies backup files.
//
// A file has the line "lockd backup", a line of JSON that describes it, a snapshot of package fsm, and
// the SHA-256 of all that. So lockctl can verify and describe the backup of any build, without reading
// the snapshot. The file has the hashes of the users' tokens, and no cluster key.
package backup
