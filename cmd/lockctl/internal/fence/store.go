package fence

import (
	"crypto/rand"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"

	"lockd/internal/atomicfile"
)

// errDamaged is in the error about a file of tokens that cannot be understood.
var errDamaged = errors.New("is damaged")

// A store is the files of one name. All methods but readTokens and tryLock need its lock.
type store struct {
	dir        *directory
	name, hash string
	lock       *os.File
}

func openStore(path, name string) (*store, error) {
	dir, err := openDirectory(path)
	if err != nil {
		return nil, err
	}
	s := &store{dir: dir, name: name, hash: fmt.Sprintf("%x", sha256.Sum256([]byte(name)))}
	if s.lock, err = s.openLock(); err != nil {
		return nil, errors.Join(err, dir.Close())
	}
	return s, nil
}

func (s *store) close() {
	_ = s.lock.Close() // nothing was written
	_ = s.dir.Close()
}

// openLock creates a missing file under another name first, so that no account finds it without its permissions.
func (s *store) openLock() (*os.File, error) {
	name := s.hash + ".lock"
	if file, err := s.dir.OpenFile(name, os.O_RDWR, 0); !errors.Is(err, fs.ErrNotExist) {
		return file, err
	}
	draft := name + "." + rand.Text()
	file, err := s.dir.create(draft)
	if err != nil {
		return nil, err
	}
	if err = s.dir.Link(draft, name); errors.Is(err, fs.ErrExist) {
		err = nil
	}
	if err := errors.Join(err, file.Close(), s.dir.Remove(draft)); err != nil {
		return nil, err
	}
	return s.dir.OpenFile(name, os.O_RDWR, 0)
}

func (s *store) tryLock() (bool, error) { return tryFlock(s.lock) }

func (s *store) unlock() { _ = syscall.Flock(int(s.lock.Fd()), syscall.LOCK_UN) } // the file is open

func tryFlock(file *os.File) (bool, error) {
	err := syscall.Flock(int(file.Fd()), syscall.LOCK_EX|syscall.LOCK_NB)
	if errors.Is(err, syscall.EWOULDBLOCK) {
		return false, nil
	}
	return err == nil, os.NewSyscallError("flock", err)
}

func (s *store) readTokens() (*tokens, error) {
	file, err := s.dir.OpenFile(s.hash+".json", os.O_RDONLY|syscall.O_NONBLOCK, 0) // to open a FIFO would block
	if errors.Is(err, fs.ErrNotExist) {
		return &tokens{Name: s.name}, nil
	}
	if err != nil {
		return nil, err
	}
	defer file.Close()
	text, err := io.ReadAll(io.LimitReader(file, maxTokensBytes+1))
	if err != nil {
		return nil, err
	}
	if len(text) > maxTokensBytes {
		return nil, fmt.Errorf("%s is larger than %d MiB, so it %w", file.Name(), maxTokensBytes>>20, errDamaged)
	}
	t := new(tokens)
	if err := json.Unmarshal(text, t); err != nil || t.Name != s.name || t.highestFor(Claim{}) == 0 {
		return nil, fmt.Errorf("%s %w", filepath.Join(s.dir.Name(), s.hash+".json"), errDamaged)
	}
	return t, nil
}

// writeTokens returns when t is on the disk. atomicfile.Replace would lock the other accounts out.
func (s *store) writeTokens(t *tokens) error {
	file, err := s.writeDraft(t)
	if err != nil {
		return err
	}
	if err := errors.Join(file.Sync(), file.Close()); err != nil {
		return err
	}
	if err := s.dir.Rename(s.draft(), s.hash+".json"); err != nil {
		return err
	}
	return atomicfile.SyncDirectory(s.dir.Name())
}

func (s *store) removeTokens() error {
	if err := s.dir.Remove(s.hash + ".json"); err != nil {
		return err
	}
	return atomicfile.SyncDirectory(s.dir.Name())
}

// draft names the file that is being written.
func (s *store) draft() string { return s.hash + ".new" }

// writeDraft returns the open file.
func (s *store) writeDraft(value any) (*os.File, error) {
	_ = s.dir.Remove(s.draft()) // a killed process may have left it; create reports what else is wrong
	file, err := s.dir.create(s.draft())
	if err != nil {
		return nil, err
	}
	if err := json.NewEncoder(file).Encode(value); err != nil {
		return nil, errors.Join(err, file.Close())
	}
	return file, nil
}
