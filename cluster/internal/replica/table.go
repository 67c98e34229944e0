package replica

import (
	"lockd/fsm"
	"lockd/fsm/membership"
	"lockd/gate"
)

// This file has the methods of fsm.FSM that do not change what this node has applied. The other parts of
// a node may call these, and no others.

// View returns the latest version of the table, and its index.
func (r *Replica) View() (*gate.View, uint64) { return r.fsm.View() }

// Applied returns the last entry in the table.
func (r *Replica) Applied() uint64 { return r.fsm.Applied() }

// WaitApplied returns a channel that is closed once the table contains the entry at index.
func (r *Replica) WaitApplied(index uint64) <-chan struct{} { return r.fsm.WaitApplied(index) }

// Counters returns those of the table.
func (r *Replica) Counters() gate.Counters { return r.fsm.Counters() }

// Members returns the registry of members.
func (r *Replica) Members() *membership.Registry { return r.fsm.Members() }

// ConfigurationIndex returns the index of the log entry with raft's committed configuration.
func (r *Replica) ConfigurationIndex() uint64 { return r.fsm.ConfigurationIndex() }

// Hash returns the hash of the table, and the entry after which it holds.
func (r *Replica) Hash() (hash, index uint64) { return r.fsm.Hash() }

// HashAt returns the hash after a recent entry.
func (r *Replica) HashAt(index uint64) (hash uint64, known bool) { return r.fsm.HashAt(index) }

// State returns one version of all that is replicated.
func (r *Replica) State() fsm.State { return r.fsm.State() }

// Expect tells the FSM that entry is an encoded batch of these commands. Neither may change afterwards.
func (r *Replica) Expect(entry []byte, commands []*gate.Command) { r.fsm.Expect(entry, commands) }
