package credentials

import (
	"crypto/rand"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"lockd/api"
	"lockd/internal/clusterkey"
)

func newCA(t *testing.T) (key, ca string) {
	keys, err := clusterkey.New(rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	text, err := keys.ClientAuthority()
	if err != nil {
		t.Fatal(err)
	}
	return keys.IDs()[0], string(text)
}

func TestUpdateLeavesNoMemberOutOfReach(t *testing.T) {
	_, oldCA := newCA(t)
	key, ca := newCA(t)
	c := &api.Credentials{Addresses: []string{"https://n2"}, CA: oldCA}
	s := &api.Status{Members: []api.Member{{ID: "n1", ClientURL: "https://n1", ClusterKeys: key}, {ID: "n2"}}}
	if Update(c, s, "") == nil {
		t.Error("the CA of n1 is missing, and there is no error")
	}
	if err := Update(c, s, ca); err != nil || c.CA != ca ||
		!slices.Equal(c.Addresses, []string{"https://n1", "https://n2"}) {
		t.Errorf("%+v, %v", c, err)
	}
}

func TestReplaceKeepsTheLinkAndTheMode(t *testing.T) {
	file := filepath.Join(t.TempDir(), "ci.lockd")
	err := errors.Join(os.WriteFile(file, nil, 0o600), os.Chmod(file, 0o640), os.Symlink(file, file+".link"),
		Replace(file+".link", &api.Credentials{Token: "secret"}))
	info, statErr := os.Stat(file)
	_, readErr := ReadFile(file)
	if err := errors.Join(err, statErr, readErr); err != nil || info.Mode() != 0o640 {
		t.Errorf("%+v, %v", info, err)
	}
}
