package raftstore

import (
	"encoding/binary"
	"errors"

	"github.com/hashicorp/raft"
)

// The keys under which raft stores its vote. currentTerm is that of its term.
const (
	lastVoteTerm      = "LastVoteTerm"
	lastVoteCandidate = "LastVoteCand"
)

// Vote is raft's term, and the last vote that the node has cast.
type Vote struct {
	Term uint64
	// VoteTerm and Candidate are zero if the node has never voted.
	VoteTerm  uint64
	Candidate []byte
}

// voteSaver is a store that takes a Vote in one write.
type voteSaver interface{ saveVote(Vote) error }

// LoadVote returns the vote in store.
func LoadVote(store raft.StableStore) (v Vote, err error) {
	var errs [3]error
	v.Term, errs[0] = store.GetUint64([]byte(currentTerm))
	v.VoteTerm, errs[1] = store.GetUint64([]byte(lastVoteTerm))
	v.Candidate, errs[2] = store.Get([]byte(lastVoteCandidate))
	for _, failed := range errs {
		if failed != nil && failed.Error() != errNotFound.Error() { // as raft does
			err = errors.Join(err, failed)
		}
	}
	return v, err
}

// SaveVote stores v under the keys that raft uses. The files of a data directory take it in one write,
// and other stores in up to three.
func SaveVote(store raft.StableStore, v Vote) error {
	if saver, ok := store.(voteSaver); ok {
		return saver.saveVote(v)
	}
	if err := store.SetUint64([]byte(currentTerm), v.Term); err != nil || v.VoteTerm < v.Term || v.Candidate == nil {
		return err // a vote of an earlier term binds the node no longer
	}
	// In this order, a crash in between leaves no vote in this term, and not one for the wrong candidate.
	if err := store.Set([]byte(lastVoteCandidate), v.Candidate); err != nil {
		return err
	}
	return store.SetUint64([]byte(lastVoteTerm), v.VoteTerm)
}

func (s *stateStore) saveVote(v Vote) error {
	values := map[string][]byte{currentTerm: binary.BigEndian.AppendUint64(nil, v.Term)}
	if v.Candidate != nil {
		values[lastVoteTerm], values[lastVoteCandidate] = binary.BigEndian.AppendUint64(nil, v.VoteTerm), v.Candidate
	}
	return s.setAll(values)
}
