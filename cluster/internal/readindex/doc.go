// Package readindex confirms that a leader still leads, without writing to the log
// (Ongaro's dissertation, section 6.4). A linearizable read waits for that
// confirmation, then for the entries that were committed when it began.
//
// raft.VerifyLeader alone is not safe for this: it also counts answers to messages
// that were sent before it was called, and answers of non-voters. A Confirmer
// instead notes when each message was sent that a voter then accepted.
package readindex
