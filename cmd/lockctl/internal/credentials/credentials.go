package credentials

import (
	"bytes"
	"cmp"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"lockd/api"
	"lockd/internal/atomicfile"
	"lockd/internal/textfile"
)

// clusterCA begins the name of a cluster's own CA. The id of its cluster key follows.
const clusterCA = "lockd client authority "

var errUnreadable = errors.New("cannot read the credentials: name a whole file that `lockctl user add` has written")

// Read reads a value of LOCKD_CREDENTIALS: the name of a file, or its content.
func Read(source string) (*api.Credentials, error) {
	if text := strings.TrimPrefix(strings.TrimSpace(source), "\ufeff"); strings.HasPrefix(text, "{") {
		return parse([]byte(text))
	}
	text, err := textfile.ReadFile(source)
	if errors.Is(err, textfile.ErrNotText) {
		return nil, fmt.Errorf("cannot read the credentials: %w", err)
	}
	if err != nil {
		return nil, errUnreadable // source may be damaged content
	}
	return parse(text)
}

// ReadFile is Read for a regular file.
func ReadFile(path string) (*api.Credentials, error) {
	if info, err := os.Stat(path); err != nil || !info.Mode().IsRegular() {
		return nil, errUnreadable
	}
	return Read(path)
}

func parse(text []byte) (*api.Credentials, error) {
	c := new(api.Credentials)
	if api.Unmarshal(bytes.TrimSpace(text), c) != nil || c.Token == "" {
		return nil, errUnreadable
	}
	return c, nil
}

// HasClusterCA reports whether c trusts a CA that comes from a cluster key.
func HasClusterCA(c *api.Credentials) bool {
	keys, _ := splitCAs(c.CA)
	return len(keys) > 0
}

// splitCAs returns the ids of the cluster keys whose CAs are in the PEM text, and the other certificates.
func splitCAs(text string) (keys, others []string) {
	for block, rest := pem.Decode([]byte(text)); block != nil; block, rest = pem.Decode(rest) {
		certificate, err := x509.ParseCertificate(block.Bytes)
		if err != nil {
			continue
		}
		if id, isOwn := strings.CutPrefix(certificate.Subject.CommonName, clusterCA); isOwn {
			keys = append(keys, id)
		} else {
			others = append(others, string(pem.EncodeToMemory(block)))
		}
	}
	return keys, others
}

// Update gives c the addresses of the members in s. It keeps the old ones, too, while a member does not answer.
// Unless authority is empty, its certificates replace those of the cluster's own CA. Update returns an error if c
// then lacks the CA of a key that a member has.
func Update(c *api.Credentials, s *api.Status, authority string) error {
	if authority != "" {
		_, others := splitCAs(c.CA)
		others = slices.DeleteFunc(others, func(other string) bool { return strings.Contains(authority, other) })
		c.CA = authority + strings.Join(others, "")
	}
	trusted, _ := splitCAs(c.CA)
	var addresses []string
	for _, m := range s.Members {
		for key := range strings.SplitSeq(m.ClusterKeys, ",") {
			if key != "" && len(trusted) > 0 && !slices.Contains(trusted, key) {
				return fmt.Errorf("the credentials would lack the CA of the key %s, so nothing was changed: "+
					"run `sudo lockctl ca` on %s, and give its output with --cacert", key, m.ID)
			}
		}
		switch {
		case m.State == api.MemberLeaving:
		case m.ClientURL == "":
			addresses = append(addresses, c.Addresses...)
		default:
			addresses = append(addresses, m.ClientURL)
		}
	}
	slices.Sort(addresses)
	c.Addresses = slices.Compact(addresses)
	return nil
}

// Replace writes c to the existing file at path in one step, because running clients read it. The file keeps its
// owner and its mode.
func Replace(path string, c *api.Credentials) error {
	path, linkErr := filepath.EvalSymlinks(path)
	old, statErr := os.Stat(path)
	text, err := api.Marshal(c)
	if err := cmp.Or(linkErr, statErr, err); err != nil {
		return err
	}
	file, err := os.CreateTemp(filepath.Dir(path), filepath.Base(path)+".part*")
	if err != nil {
		return err
	}
	defer os.Remove(file.Name())
	owner, mode := old.Sys().(*syscall.Stat_t), old.Mode().Perm()
	group := int(owner.Gid)
	if mode&0o070 == 0 { // "sudo lockctl user add" leaves root's group, which only root could set
		group = -1
	}
	_, err = file.Write(append(text, '\n'))
	if err := cmp.Or(err, file.Chown(int(owner.Uid), group), file.Chmod(mode), file.Sync(), file.Close()); err != nil {
		return err
	}
	return cmp.Or(os.Rename(file.Name(), path), atomicfile.SyncDirectory(filepath.Dir(path)))
}
