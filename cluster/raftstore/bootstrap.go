package raftstore

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"lockd/internal/atomicfile"

	"github.com/hashicorp/raft"
)

// firstLogTerm is the term of the log's first entry. Leaders have later terms.
const firstLogTerm = 1

// used reports whether raft has run on these stores. A first term without an entry is
// what a crash in the middle of bootstrap leaves.
func (s *Stores) used() (bool, error) {
	last, err := s.Log.LastIndex()
	if err != nil {
		return false, err
	}
	snapshots, err := s.Snapshots.List()
	if err != nil {
		return false, err
	}
	term, err := s.term()
	return last > 0 || len(snapshots) > 0 || term > firstLogTerm, err
}

// term returns the term that raft has stored, 0 if there is none.
func (s *Stores) term() (uint64, error) {
	term, err := s.Stable.GetUint64([]byte(currentTerm))
	if err != nil && err.Error() == errNotFound.Error() { // as raft does
		err = nil
	}
	return term, err
}

// bootstrap writes the voters into the first entry of the log. raft.BootstrapCluster does
// the same, but refuses to repeat what a crash has cut short.
func bootstrap(s *Stores, members []string) error {
	var voters raft.Configuration
	for _, id := range slices.Sorted(slices.Values(members)) {
		voters.Servers = append(voters.Servers, raft.Server{ID: raft.ServerID(id), Address: raft.ServerAddress(id)})
	}
	err := s.Stable.SetUint64([]byte(currentTerm), firstLogTerm)
	if err == nil {
		err = s.Log.StoreLog(&raft.Log{Index: 1, Term: firstLogTerm, Type: raft.LogConfiguration, Data: raft.EncodeConfiguration(voters)})
	}
	if err != nil {
		return fmt.Errorf("begin the log: %w; %s", err, openRemedy)
	}
	return nil
}

// firstTerm calls begun once a new member has stored its first term, which raft stores before
// any vote or entry. It comes after the term: a crash in between leaves a used store, and not
// one that seems to have lost its log.
type firstTerm struct {
	raft.StableStore
	begun func() error
}

// SetUint64 implements raft.StableStore.
func (s *firstTerm) SetUint64(key []byte, value uint64) error {
	if err := s.StableStore.SetUint64(key, value); err != nil || s.begun == nil || value <= firstLogTerm {
		return err
	}
	begun := s.begun
	s.begun = nil
	return begun()
}

// Identity is the content of cluster.json: which member of which cluster the directory
// belongs to.
type Identity struct {
	Format  int    `json:"format"`
	ID      string `json:"id"`
	Cluster string `json:"cluster"`
	// Founder says that the cluster began with this member alone.
	Founder bool `json:"founder,omitempty"`
	// Closed says that the member has founded its cluster to need tokens, whatever its addresses are.
	Closed bool `json:"closed,omitempty"`
	// Nonce tells the member from another machine that asks to join with the same id.
	Nonce uint64 `json:"nonce,omitempty"`
	// HasLog is set once the log has its first entry. A log that is empty later was lost,
	// together with the member's votes.
	HasLog bool `json:"has_log"`
	// Unfinished says that InstallSeed was cut short. The node must not start.
	Unfinished bool `json:"unfinished,omitempty"`
	// Superseded says which cluster has taken the place of this one, if any. The node must not start.
	Superseded string `json:"superseded,omitempty"`
}

// HasBegun reports whether the member may have voted or acknowledged anything. Otherwise it only
// wants to join, and may as well become another member.
func (i *Identity) HasBegun() bool { return i.HasLog || i.Founder }

const identityFormat = 1

// ReadIdentity returns the identity of a data directory, nil if it has none. The errors are
// those of Open.
func ReadIdentity(dir string) (*Identity, error) {
	path := filepath.Join(dir, identityFile)
	text, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("read %s: %w; %s", path, err, openRemedy)
	}
	found := new(Identity)
	if err := json.Unmarshal(text, found); err != nil {
		return nil, fmt.Errorf("%w: %s: %w; restore that file from a copy, or: %s", ErrForeignDirectory, path, err, replaceRemedy)
	}
	if found.Format != identityFormat {
		return nil, fmt.Errorf("%w: %s has format %d, this build knows %d; use the build that wrote it", ErrForeignDirectory, path, found.Format, identityFormat)
	}
	return found, nil
}

// checkIdentity compares cluster.json with the configuration, and writes it into a new
// directory.
func (c *Config) checkIdentity(used bool) error {
	found, err := ReadIdentity(c.Dir)
	switch {
	case err != nil:
		return err
	case found == nil && used:
		return fmt.Errorf("%w: %s has a log but no %s; restore that file, or: %s", ErrIncompleteDirectory, c.Dir, identityFile, replaceRemedy)
	case found == nil:
		return c.writeIdentity(false)
	case found.ID != c.Node || found.Cluster != c.ClusterID:
		return fmt.Errorf("%w: %s is that of %s in cluster %s, this is %s in cluster %s; give each node its own directory",
			ErrForeignDirectory, c.Dir, found.ID, found.Cluster, c.Node, c.ClusterID)
	case found.HasLog && !used:
		return fmt.Errorf("%w: the log in %s is gone, and with it the votes of this node: %s", ErrIncompleteDirectory, c.Dir, replaceRemedy)
	}
	return nil
}

// CreateDirectory creates a data directory that only this user can read, if there is none.
func CreateDirectory(dir string) error {
	keepFilesPrivate()
	if err := makeDirectory(dir); err != nil {
		return fmt.Errorf("data directory: %w; %s", err, openRemedy)
	}
	return nil
}

// CreateIdentity writes the identity of a new member into its data directory. It returns an
// error that wraps ErrForeignDirectory if the directory has that of a member that has begun.
func CreateIdentity(dir string, identity Identity) error {
	found, err := ReadIdentity(dir)
	if err == nil && found != nil && found.HasBegun() {
		err = fmt.Errorf("%w: %s is that of %s in cluster %s", ErrForeignDirectory, dir, found.ID, found.Cluster)
	}
	if err != nil {
		return err
	}
	return identity.write(dir)
}

// RemoveIdentity makes the directory of a member that has not begun as good as empty. It also
// removes other files of that member, which must be gone before the directory has another identity.
func RemoveIdentity(dir string, others ...string) error {
	found, err := ReadIdentity(dir)
	if err == nil && found != nil && found.HasBegun() {
		err = fmt.Errorf("%w: %s is that of %s in cluster %s", ErrForeignDirectory, dir, found.ID, found.Cluster)
	}
	if err != nil {
		return err
	}
	for _, name := range append([]string{identityFile}, others...) {
		if err := os.Remove(filepath.Join(dir, name)); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return fmt.Errorf("data directory: %w; %s", err, openRemedy)
		}
	}
	return nil
}

func (i Identity) write(dir string) error {
	i.Format = identityFormat
	text, err := json.MarshalIndent(i, "", "  ")
	if err == nil {
		err = atomicfile.Replace(filepath.Join(dir, identityFile), text)
	}
	if err != nil {
		return fmt.Errorf("write %s: %w; %s", filepath.Join(dir, identityFile), err, openRemedy)
	}
	return nil
}

// writeIdentity notes whether the log has begun. It creates an identity if there is none.
func (c *Config) writeIdentity(hasLog bool) error {
	found, err := ReadIdentity(c.Dir)
	if err != nil {
		return err
	}
	next := Identity{Format: identityFormat, ID: c.Node, Cluster: c.ClusterID}
	if found != nil {
		next = *found
	}
	next.HasLog = hasLog
	if found != nil && *found == next {
		return nil
	}
	return next.write(c.Dir)
}
