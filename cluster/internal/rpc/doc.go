// Package rpc carries lockd's own requests between nodes: their kinds and statuses, their encoding, and
// both ends of a call. Raft's messages go through package rafttransport instead.
//
// The bytes are released: nodes of different versions exchange them during an upgrade. Start reading at
// Method.
package rpc
