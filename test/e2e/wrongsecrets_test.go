package e2e

import (
	"crypto/tls"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"syscall"

	"lockd/cluster/datadir"
	"lockd/internal/clusterkey"
	"lockd/test/real"
)

// These are the attempts of wrongSteps that change keys, certificates and users.

func skippedRound(s *scene) {
	file := filepath.Join(s.n1.Dir, datadir.KeyFile)
	s.must(os.Rename(file, file+".old"))
	real.NewKey(s, file)
	s.n1.Signal(syscall.SIGHUP)
	s.awaitWarning(s.n2, "n1 reports: it has not reloaded the cluster key")
	s.must(os.Rename(file+".old", file))
}

// rotationBegunAgain stops after the first node of each round, and begins again at step 1 of OPERATIONS.md.
// Then it makes two whole rotations.
func rotationBegunAgain(s *scene) {
	file := s.addUser()
	s.lockctl(s.n1, 0, "", "user", "rotate", "ci", "--file=-")
	for _, reloads := range []int{1, 4, 7, 9, 9} {
		old, err := clusterkey.ReadFile(filepath.Join(s.n1.Dir, datadir.KeyFile))
		s.must(err)
		next := newKey(s.T)
		rounds := []*clusterkey.Keys{joined(s.T, old, next), joined(s.T, next, old), next}
		for i := range reloads {
			s.c.Nodes[i%3].ReloadKeys(rounds[i/3])
			if i == 2 {
				s.lockctl(s.n1, 1, "user refresh", "user", "rotate", "ci", "--file=-")
				s.lockctl(s.n1, 0, "", "user", "refresh", file)
			}
		}
		s.n2.Kill()
		s.c.StartAll()
		s.lockctl(s.n2, 0, "", "list", "--credentials", file)
	}
}

func certificateHalfReplaced(s *scene) {
	files, next := newCertificates(s.T), newCertificates(s.T)
	trust := func(c certificates) {
		s.c.HTTP.Transport = &http.Transport{
			DisableKeepAlives: true, TLSClientConfig: &tls.Config{RootCAs: pool(s.T, c.authority)},
		}
	}
	trust(files)
	s.n3.URL = strings.Replace(s.n3.URL, "http:", "https:", 1)
	flags := []string{"--tls-cert=" + files.cert, "--tls-key=" + files.key}
	beginAnew(s.T, s.c, s.n3, "", flags...)
	s.must(os.Rename(next.cert, files.cert))
	s.n3.Signal(syscall.SIGHUP)
	s.awaitWarning(s.n1, "n3 reports: it keeps its old certificate")
	s.lockd(s.n3, 64, "tls-key", append([]string{"restart"}, flags...)...)
	s.c.AwaitReady(s.n3)
	s.must(os.Rename(next.key, files.key))
	trust(next)
	for range 2 {
		s.n3.Signal(syscall.SIGHUP)
		s.c.AwaitReady(s.n3)
	}
}

func usersTwice(s *scene) {
	file := filepath.Join(s.TempDir(), "ci.lockd")
	s.lockctl(s.n1, 0, "wrote", "user", "add", "ci", "--allow=lock a", "--allow=read *", "--file", file)
	s.lockctl(s.n1, 0, "ci already exists", "user", "add", "ci", "--allow=read *", "--allow=lock /a/", "--file", file)
	s.lockctl(s.n1, 1, "different rules", "user", "add", "ci", "--allow=admin", "--file", file)
	s.lockctl(s.n1, 0, "", "session", "open", "--ttl=1h", "--credentials", file)
	s.lockctl(s.n1, 0, "", "user", "rotate", "ci", "--file=-")
	for range 2 {
		s.lockctl(s.n1, 0, s.n1.URL, "user", "refresh", file)
	}
	s.lockctl(s.n1, 0, "", "list", "--credentials", file)
	s.lockctl(s.n1, 0, "stops working", "user", "rotate", "ci", "--file=-")
	s.lockctl(s.n1, 77, "", "user", "refresh", file)
}

// addUser adds the user ci, and returns the path of the credentials.
func (s *scene) addUser() string { return s.c.AddUser("ci", "lock a") }

func addInterrupted(s *scene) {
	file := filepath.Join(s.TempDir(), "ci.lockd")
	add := []string{"user", "add", "ci", "--allow=lock a", "--file", file}
	s.interrupt(s.n1, "POST /v1/users", binaries.Lockctl(), add...)
	s.lockctl(s.n1, 1, "user rotate", add...)
	s.lockctl(s.n1, 0, "", "user", "rotate", "ci", "--file", file)
	s.lockctl(s.n1, 0, "ci already exists", add...)
}

func rotateInterrupted(s *scene) {
	file := s.addUser()
	out := s.interrupt(s.n1, "POST /v1/users/ci/rotate", binaries.Lockctl(), "user", "rotate", "ci", "--file", file+"2")
	s.wantWords(out, "another rotation revokes it")
	s.lockctl(s.n1, 0, "", "list", "--credentials", file)
}

func rotateToFullDisk(s *scene) {
	full, err := os.OpenFile("/dev/full", os.O_WRONLY, 0)
	if err != nil {
		s.Skip("needs /dev/full: run it on Linux: ", err)
	}
	defer full.Close()
	file, out := s.addUser(), new(strings.Builder)
	rotate := newTool(s, s.c).command("user", "rotate", "ci", "--file=-")
	rotate.Stdout, rotate.Stderr = full, out
	if rotate.Run() == nil {
		s.Error("a lost token counts as success")
	}
	s.wantWords(out.String(), "another rotation revokes it")
	s.lockctl(s.n1, 0, "", "list", "--credentials", file)
}

func refreshInterrupted(s *scene) {
	file := s.addUser()
	s.interrupt(s.n1, "GET /v1/status", binaries.Lockctl(), "user", "refresh", file)
	s.lockctl(s.n1, 0, "", "list", "--credentials", file)
	s.lockctl(s.n1, 0, "The token is the same", "user", "refresh", file)
}

func fileOfAnotherCluster(s *scene) {
	file, other := s.addUser(), real.Start(s, binaries, 1)
	before := listing(file)
	s.lockctl(other.Nodes[0], 1, "does not work in this cluster", "user", "add", "ci", "--allow=lock a", "--file", file)
	other.AddUser("ci", "lock a")
	s.lockctl(other.Nodes[0], 77, "", "user", "refresh", file)
	if listing(file) != before {
		s.Error("the credentials have changed")
	}
}

// removeLastAdmin leaves only root on the Unix socket, who can add the user again.
func removeLastAdmin(s *scene) {
	s.interrupt(s.n1, "DELETE /v1/users/test", binaries.Lockctl(), "user", "remove", "test")
	s.lockctl(s.n2, 1, "is not a user", "user", "remove", "test")
	s.c.AddAdmin()
}
