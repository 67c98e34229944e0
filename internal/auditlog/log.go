package auditlog

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/hashicorp/go-hclog"

	"lockd/internal/atomicfile"
	"lockd/internal/chans"
)

// Config says where a Log writes. All fields are required.
type Config struct {
	// Path is the file. It may also be a pipe or a device.
	Path string
	// Bookmark is a small file in which the Log notes how far it is, because Path may be moved away.
	Bookmark string
	// Cluster is the id of the cluster.
	Cluster string
	Logger  hclog.Logger
}

// Log appends records to a file. All methods may be called from any goroutine.
type Log struct {
	config             Config
	wake, reopen, stop chan struct{}
	stopped            chan struct{}

	mu    sync.Mutex
	queue []Record
	// appended is the last change that was queued or dropped.
	appended uint64
	// largest is the most records in queue that one call of Append has added.
	largest int
	// failing says that the last write has failed.
	failing bool
	// err is the outcome of the last write, which has finished at wroteAt.
	err     error
	wroteAt time.Time

	// Only run uses the rest. file is nil while it cannot be opened.
	file *os.File
	// misplaced says why file is not the one at Path.
	misplaced error
	// unwritten has the lines up to the change encoded. synced is the change in the bookmark.
	unwritten       bytes.Buffer
	encoded, synced uint64
}

// Open continues the file, or creates it with mode 0600. It returns an error if the file is no audit
// log or cannot be opened, unless the disk is full. The caller must call Close.
func Open(config Config) (*Log, error) {
	l := &Log{
		config: config, wake: make(chan struct{}, 1), reopen: make(chan struct{}, 1),
		stop: make(chan struct{}), stopped: make(chan struct{}), wroteAt: time.Now(),
	}
	last, err := l.open()
	if err != nil && !errors.Is(err, syscall.ENOSPC) {
		return nil, err
	}
	text, _ := os.ReadFile(config.Bookmark) // a new node has none
	for _, r := range []Record{last, parse(text)} {
		if r.Cluster == config.Cluster {
			l.appended = max(l.appended, r.Seq)
		}
	}
	// The file may end with the lines of the cluster that this one was restored from. A gap follows them.
	l.encoded = max(l.appended, last.Seq)
	go l.run()
	return l, nil
}

// parse returns a zero Record if the line is none.
func parse(line []byte) (r Record) {
	if json.Unmarshal(line, &r) != nil || r.From > r.Seq {
		return Record{}
	}
	return r
}

// open opens the file and returns its last record.
func (l *Log) open() (last Record, err error) {
	file, err := os.OpenFile(l.config.Path, os.O_RDWR|os.O_APPEND|os.O_CREATE, 0o600)
	if err != nil {
		return last, err
	}
	if last, err = trimTail(file); err != nil {
		return last, errors.Join(err, file.Close())
	}
	l.file, l.misplaced = file, nil
	return last, nil
}

// trimTail cuts off a line that a crash or a full disk has left unfinished. It returns the last record.
func trimTail(file *os.File) (last Record, err error) {
	last, unfinishedAt, err := readTail(file)
	if err == nil && unfinishedAt >= 0 {
		err = file.Truncate(unfinishedAt)
	}
	return last, err
}

// Check returns an error if Open would refuse the contents of the file at path. It changes nothing.
func Check(path string) error {
	if info, err := os.Stat(path); err != nil || !info.Mode().IsRegular() { // opening a pipe would block
		return nil
	}
	file, err := os.Open(path)
	if err != nil {
		return err
	}
	_, _, err = readTail(file)
	return errors.Join(err, file.Close())
}

// readTail returns the last record of file, and the offset of an unfinished line at its end, or else -1.
func readTail(file *os.File) (last Record, unfinishedAt int64, err error) {
	info, err := file.Stat()
	if err != nil || !info.Mode().IsRegular() || info.Size() == 0 {
		return last, -1, err
	}
	tail := make([]byte, min(info.Size(), 2*maxLineBytes))
	start := info.Size() - int64(len(tail))
	if _, err := file.ReadAt(tail, start); err != nil {
		return last, -1, err
	}
	whole := tail[:bytes.LastIndexByte(tail, '\n')+1]
	for _, line := range slices.Backward(slices.Collect(bytes.Lines(whole))) {
		if last = parse(line); last.Seq != 0 {
			break
		}
	}
	// A power cut can leave zeros in place of what was not synced.
	const begin = `{"seq":`
	if head := bytes.TrimRight(tail[:min(len(tail), len(begin))], "\x00"); last.Seq == 0 && !strings.HasPrefix(begin, string(head)) {
		return last, -1, fmt.Errorf("%s is not an audit log: name another file", file.Name())
	}
	if len(whole) < len(tail) {
		return last, start + int64(len(whole)), nil
	}
	return last, -1, nil
}

// Append queues records, which come in the order of their Seq. It ignores those that it has had.
func (l *Log) Append(records []Record) {
	l.mu.Lock()
	defer l.mu.Unlock()
	most := maxQueued
	if !l.failing { // one log entry, such as a thaw, can make any number of changes
		l.largest = max(l.largest, len(records))
		most = maxBehind + l.largest
	}
	for _, r := range records {
		if r.Seq > l.appended && len(l.queue) < most {
			l.queue = append(l.queue, r)
		}
		l.appended = max(l.appended, r.Seq)
	}
	chans.TrySend(l.wake, struct{}{})
}

// Err says why records do not get to Path at present, or returns nil. It does not wait for the disk.
func (l *Log) Err() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if time.Since(l.wroteAt) > stalledAfter {
		return fmt.Errorf("a write to %s hangs", l.config.Path)
	}
	return l.err
}

// Reopen has the Log go on in the file that Path names now, and creates that at once.
func (l *Log) Reopen() { chans.TrySend(l.reopen, struct{}{}) }

// Close writes what is queued, for closeTimeout at most. Call it once.
func (l *Log) Close() {
	close(l.stop)
	select {
	case <-l.stopped:
	case <-time.After(closeTimeout):
	}
}

func (l *Log) run() {
	defer close(l.stopped)
	tick := time.Tick(syncInterval)
	for wake, stopping := l.wake, false; !stopping; {
		var err error
		select {
		case <-wake:
			err = l.write()
		case <-tick:
			err = l.sync()
		case <-l.reopen:
			err = errors.Join(l.sync(), l.closeFile(), l.write())
		case <-l.stop:
			err, stopping = errors.Join(l.sync(), l.closeFile()), true
		}
		l.mu.Lock()
		l.failing = err != nil
		l.err, l.wroteAt = errors.Join(err, l.misplaced), time.Now()
		l.mu.Unlock()
		if wake = l.wake; err != nil {
			l.config.Logger.Error("the audit log is not being written, and will have a gap if this persists",
				"error", err)
			wake = nil // until the next tick
		}
	}
}

func (l *Log) closeFile() (err error) {
	if l.file != nil {
		err, l.file = l.file.Close(), nil
	}
	return err
}

// write writes the lines that are left from a failed attempt, and then the queue.
func (l *Log) write() error {
	if err := l.flush(); err != nil {
		return err
	}
	l.mu.Lock()
	queue, appended := l.queue, l.appended
	l.queue, l.largest = nil, 0
	l.mu.Unlock()
	for i := range queue {
		l.encodeGap(queue[i].Seq - 1)
		l.encode(&queue[i])
	}
	l.encodeGap(appended)
	return l.flush()
}

// encodeGap marks the changes up to last that have no line, if there are any.
func (l *Log) encodeGap(last uint64) {
	if last > l.encoded {
		l.encode(&Record{Kind: kindGap, From: l.encoded + 1, Seq: last})
	}
}

func (l *Log) encode(r *Record) {
	r.Cluster = l.config.Cluster
	if json.NewEncoder(&l.unwritten).Encode(r) == nil { // it fails for a year above 9999, which leaves a gap
		l.encoded = r.Seq
	}
}

func (l *Log) flush() error {
	if l.file == nil {
		if _, err := l.open(); err != nil {
			return err
		}
	}
	if l.unwritten.Len() == 0 {
		return nil
	}
	if err := l.followPath(); err != nil {
		return err
	}
	n, err := l.file.Write(l.unwritten.Bytes())
	l.unwritten.Next(bytes.LastIndexByte(l.unwritten.Bytes()[:n], '\n') + 1)
	if err != nil {
		_, trimming := trimTail(l.file)
		return errors.Join(err, trimming, l.closeFile())
	}
	return nil
}

// followPath continues in a new file if the open one was renamed or deleted. If no new one can be opened,
// a renamed file is better than none.
func (l *Log) followPath() error {
	old := l.file
	l.misplaced = nil
	opened, err := old.Stat()
	if err != nil {
		return err
	}
	if named, err := os.Stat(l.config.Path); err == nil && os.SameFile(opened, named) ||
		err != nil && !errors.Is(err, os.ErrNotExist) {
		return nil
	}
	_, err = l.open()
	if err == nil {
		l.config.Logger.Info("the audit log was moved or deleted; it continues in a new file", "path", l.config.Path)
		_ = old.Sync() // it may be a pipe, or gone
		return old.Close()
	}
	if stat, ok := opened.Sys().(*syscall.Stat_t); ok && stat.Nlink == 0 {
		return errors.Join(err, l.closeFile())
	}
	l.config.Logger.Error("the audit log was moved, and continues there: no new file can be opened", "error", err)
	l.misplaced = fmt.Errorf("it continues in the file that was moved away: %w", err)
	return nil
}

// sync writes and fsyncs the file, and only then moves the bookmark.
func (l *Log) sync() error {
	if err := l.write(); err != nil || l.synced == l.encoded {
		return err
	}
	if err := l.file.Sync(); err != nil && !errors.Is(err, syscall.EINVAL) { // a pipe cannot be synced
		return err
	}
	err := atomicfile.Replace(l.config.Bookmark, fmt.Appendf(nil, `{"seq":%d,"cluster":%q}`+"\n", l.encoded, l.config.Cluster))
	if err == nil {
		l.synced = l.encoded
	}
	return err
}
