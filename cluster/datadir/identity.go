package datadir

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"lockd/internal/atomicfile"
	"lockd/internal/setaside"
)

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
	// GuessedAddress is the first peer address that the member has chosen by itself. It is empty while the
	// operator chooses.
	GuessedAddress string `json:"guessed_address,omitempty"`
	// HasLog is set once the member has stored a term or an entry. A log that is empty later was lost,
	// together with the member's votes.
	HasLog bool `json:"has_log"`
	// Unfinished says that a restore or a recovery has not finished. The node must not start.
	Unfinished bool `json:"unfinished,omitempty"`
	// FromBackup says that the member has founded its cluster from a backup.
	FromBackup bool `json:"from_backup,omitempty"`
	// FormerPeers has the peer addresses of the members that a recovery has left behind, separated by spaces.
	FormerPeers string `json:"former_peers,omitempty"`
	// Superseded says which cluster has taken the place of this one, if any. The node must not start.
	Superseded string `json:"superseded,omitempty"`
}

// HasBegun reports whether the member may have voted or acknowledged anything. Otherwise it only
// wants to join, and may as well become another member.
func (i *Identity) HasBegun() bool { return i.HasLog || i.Founder }

const identityFormat = 1

// ReadIdentity returns the identity of a data directory, nil if it has none. An error wraps
// ErrForeign or comes from the disk.
func ReadIdentity(dir string) (*Identity, error) {
	path := filepath.Join(dir, IdentityFile)
	text, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("read %s: %w; %s", path, err, OpenRemedy)
	}
	found := new(Identity)
	if err := json.Unmarshal(text, found); err != nil {
		return nil, fmt.Errorf("%w: %s: %w; restore that file from a copy, or: %s",
			ErrForeign, path, err, setaside.Remedy)
	}
	if found.Format != identityFormat {
		return nil, fmt.Errorf("%w: %s has format %d, this build knows %d; use the build that wrote it", ErrForeign, path, found.Format, identityFormat)
	}
	return found, nil
}

// CreateIdentity makes dir, which the caller has locked, that of a new member. writeFiles writes the
// member's other files. The identity comes last: a directory without one is as good as empty. The error
// wraps ErrForeign if the directory is that of a member that has begun.
func CreateIdentity(dir string, identity Identity, writeFiles func() error) error {
	found, err := ReadIdentity(dir)
	switch {
	case err != nil:
		return err
	case found != nil && found.HasBegun():
		return fmt.Errorf("%w: %s belongs to %s in cluster %s", ErrForeign, dir, found.ID, found.Cluster)
	case found == nil || found.ID != identity.ID:
		for _, name := range []string{IdentityFile, AddressesFile, MeetingsFile, CallersFile} {
			if err := os.Remove(filepath.Join(dir, name)); err != nil && !errors.Is(err, fs.ErrNotExist) {
				return fmt.Errorf("data directory: %w; %s", err, OpenRemedy)
			}
		}
	}
	if err := writeFiles(); err != nil {
		return err
	}
	return identity.Write(dir)
}

// Write replaces the identity of dir, which the caller has locked, in one durable step.
func (i Identity) Write(dir string) error {
	i.Format = identityFormat
	text, err := json.MarshalIndent(i, "", "  ")
	if err == nil {
		err = atomicfile.Replace(filepath.Join(dir, IdentityFile), text)
	}
	if err != nil {
		return fmt.Errorf("write %s: %w; %s", filepath.Join(dir, IdentityFile), err, OpenRemedy)
	}
	return nil
}

// MarkSuperseded records that another cluster has taken the place of this member's, unless the member
// has no log.
func MarkSuperseded(dir, reason string) error {
	identity, err := ReadIdentity(dir)
	if err != nil || identity == nil || !identity.HasLog {
		return err
	}
	identity.Superseded = reason
	return identity.Write(dir)
}
