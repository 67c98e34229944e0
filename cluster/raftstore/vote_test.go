package raftstore

import (
	"reflect"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"
)

func TestAVoteIsOneChangeUnderTheKeysOfRaft(t *testing.T) {
	config := Config{Dir: t.TempDir(), Node: "n1-00000001", ClusterID: "c", WriteTimeout: time.Minute,
		Logger: hclog.NewNullLogger()}
	fsyncs := 0
	config.Watch = func(n int, write func() error) error { fsyncs += n; return write() }
	want := Vote{Term: 7, VoteTerm: 7, Candidate: []byte("n2-00000002")}
	s, err := Open(config)
	if err != nil {
		t.Fatal(err)
	}
	bolt := s.Stable.(*watchedStable).StableStore.(*firstTerm).StableStore.(*stateStore).bolt
	before := bolt.Stats().TxStats
	if err := SaveVote(s.Stable, want); err != nil {
		t.Fatal(err)
	}
	after := bolt.Stats().TxStats
	if nodes := after.GetSpill() - before.GetSpill(); fsyncs != VoteSyncs || nodes > 4 {
		t.Errorf("%d fsyncs were announced, and BoltDB wrote %d nodes", fsyncs, nodes)
	}
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	if s, err = Open(config); err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	term, _ := s.Stable.GetUint64([]byte("LastVoteTerm"))
	if got, err := LoadVote(s.Stable); err != nil || !reflect.DeepEqual(got, want) || term != 7 {
		t.Errorf("%+v, %v", got, err)
	}
}
