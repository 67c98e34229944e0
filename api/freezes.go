package api

import "time"

// Freeze keeps new work from a reference and from all below it (rule 27). It is no hold.
type Freeze struct {
	Ref string `json:"ref"`
	// ID tells the freezes of one reference apart.
	ID string `json:"id"`
	// User, Client, Reason and EndsAt are those of the last FreezeSet, and FrozenAt is the time of the first.
	User     string    `json:"user,omitzero"`
	Client   Client    `json:"client"`
	Reason   string    `json:"reason"`
	FrozenAt time.Time `json:"frozen_at"`
	FrozenMS int64     `json:"frozen_ms"`
	EndsAt   time.Time `json:"ends_at,omitzero"`
}

// FreezeSet is the body of POST /v1/freezes/set. It needs the rule break.
type FreezeSet struct {
	Ref string `json:"ref"`
	// ID names the freeze. If the reference has one with this id, that gets the new reason and end. Without ID, the
	// node makes one up, so that a repeat adds a second freeze.
	ID     string `json:"id,omitzero"`
	Reason string `json:"reason"`
	// For ends the freeze that long from now. Without it, the freeze stays until it is removed.
	For    Duration `json:"for,omitzero"`
	Client *Client  `json:"client,omitzero"`
}

// FreezeAnswer is the 200 answer to FreezeSet.
type FreezeAnswer struct {
	Freeze Freeze `json:"freeze"`
	// Replaced says that a freeze with this id stood already.
	Replaced bool `json:"replaced"`
}

// FreezeRemove is the body of POST /v1/freezes/remove. It needs the rule break. If several freezes
// stand on the reference, send ID or All.
type FreezeRemove struct {
	Ref string `json:"ref"`
	ID  string `json:"id,omitzero"`
	All bool   `json:"all,omitzero"`
}

// FreezesRemoved is the 200 answer to FreezeRemove.
type FreezesRemoved struct {
	// Removed is empty if there was no such freeze.
	Removed []Freeze `json:"removed"`
}

// FreezeList is a page of GET /v1/freezes, sorted by reference and id.
type FreezeList struct {
	Freezes []Freeze `json:"freezes"`
	// Next is the parameter after of the next page. It is absent on the last page.
	Next string `json:"next,omitzero"`
}

// Work is the answer to GET /v1/work: the holds on a reference, below it, and on the trees above it.
type Work struct {
	// Ref is in canonical form.
	Ref string `json:"ref"`
	// Running are the first of RunningCount holds under which a job may be at work: those of sessions, of
	// Terraform and of FleetLock, and lock delays.
	Running      []NamedHold `json:"running"`
	RunningCount int         `json:"running_count"`
	// Persistent are the first of PersistentCount other holds of runs, such as kept ones, bookings and tree locks.
	Persistent      []NamedHold `json:"persistent"`
	PersistentCount int         `json:"persistent_count"`
	// Partial says that there were too many holds to count them all.
	Partial bool `json:"partial,omitzero"`
}
