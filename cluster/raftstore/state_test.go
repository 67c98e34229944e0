package raftstore

import (
	"os"
	"path/filepath"
	"testing"

	"lockd/cluster/datadir"
)

// BoltDB begins its file with two meta pages. Each names the root of one of the last
// two transactions.
func TestADamagedMetaPageForgetsNoVote(t *testing.T) {
	const pageSize, insideMeta = 4096, 40
	for page := range 2 {
		dir := t.TempDir()
		s, err := openState(dir)
		must(t, err)
		must(t, s.Set([]byte("LastVoteCand"), []byte("n1")))
		must(t, s.Set([]byte("LastVoteCand"), []byte("n2")))
		must(t, s.Close())

		path := filepath.Join(dir, datadir.StateFile)
		content, err := os.ReadFile(path)
		must(t, err)
		content[page*pageSize+insideMeta] ^= 1
		must(t, os.WriteFile(path, content, 0o600))

		s, err = openState(dir)
		must(t, err)
		if vote, err := s.Get([]byte("LastVoteCand")); err != nil || string(vote) != "n2" {
			t.Errorf("with meta page %d damaged, the vote is for %q, %v", page, vote, err)
		}
		must(t, s.Close())
	}
}
