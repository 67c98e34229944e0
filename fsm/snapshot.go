package fsm

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"iter"
	"slices"

	"lockd/fsm/access"
	"lockd/fsm/membership"
	"lockd/gate"

	"github.com/hashicorp/raft"
)

// A snapshot file is:
//
//	magic "LOCKDSNP", format version (1 byte)
//	records: kind (1 byte), length (4 bytes, little-endian), message
//	checksum (4 bytes, little-endian): CRC32C of everything before it
//
// The first record is the header, the last one the end record.
const snapshotMagic = "LOCKDSNP"

// The kinds of records.
const (
	endRecord     byte = 0
	headerRecord  byte = 1
	sessionRecord byte = 2
	acksRecord    byte = 3
	replyRecord   byte = 4
	holdRecord    byte = 5
	requestRecord byte = 6
	endingRecord  byte = 7
	taskRecord    byte = 8
	memberRecord  byte = 9
	userRecord    byte = 10
	breakRecord   byte = 11
)

const (
	// maxRecordBytes limits a record. The largest ones name gate.MaxWants names of
	// gate.MaxNameBytes, some 40 KB.
	maxRecordBytes = 1 << 20
	// snapshotBufferBytes is how much of a snapshot is read or written at once.
	snapshotBufferBytes = 64 << 10
)

// castagnoli is the polynomial of CRC32C, which has a processor instruction.
var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// header is the first record of a snapshot.
type header struct {
	// Index is the last log entry that the table includes.
	Index    uint64
	Counters gate.Counters
	// Configuration is the log entry with raft's configuration.
	Configuration uint64
	Access        access.Header
	// Changes counts the changes up to Index; see Applied.LastChange.
	Changes uint64
}

// snapshot implements raft.FSMSnapshot. It never changes, so commands are applied while it is
// written.
type snapshot struct {
	view                          *gate.View
	members                       *membership.Registry
	index, configuration, changes uint64
}

// Persist writes the snapshot to sink.
func (s *snapshot) Persist(sink raft.SnapshotSink) error {
	if err := s.write(sink); err != nil {
		return errors.Join(err, sink.Cancel())
	}
	return sink.Close()
}

// Release does nothing: the garbage collector frees the view.
func (s *snapshot) Release() {}

func (s *snapshot) write(to io.Writer) error {
	view, users := s.view, access.Of(s.view)
	sum := crc32.New(castagnoli)
	w := snapshotWriter{to: io.MultiWriter(to, sum), coder: coder{buf: append([]byte(snapshotMagic), version)}}
	writeRecord(&w, headerRecord, &header{
		Index: s.index, Counters: view.Counters(), Configuration: s.configuration, Access: users.Header(), Changes: s.changes,
	}, headerFields)
	writeRecords(&w, memberRecord, s.members.All(), memberFields)
	writeRecords(&w, userRecord, users.All(), userFields)
	writeRecords(&w, sessionRecord, view.AllSessions(), sessionFields)
	writeRecords(&w, taskRecord, view.AllTasks(), taskFields)
	writeRecords(&w, acksRecord, view.AllAcks(), acksFields)
	writeRecords(&w, replyRecord, view.AllReplies(), replyFields)
	writeRecords(&w, holdRecord, view.BorrowedHolds(), holdFields)
	writeRecords(&w, requestRecord, view.AllRequests(), requestFields)
	writeRecords(&w, endingRecord, view.AllEndings(), endingFields)
	writeRecords(&w, breakRecord, view.AllBreaks(), endingFields)
	writeRecords(&w, breakRecord, view.AllExpiries(), endingFields)
	writeRecord(&w, endRecord, &struct{}{}, func(*coder, *struct{}) {})
	w.flush()
	w.coder.buf = binary.LittleEndian.AppendUint32(w.coder.buf, sum.Sum32())
	if w.flush(); w.err != nil {
		return fmt.Errorf("snapshot: %w", w.err)
	}
	return nil
}

// snapshotWriter writes records until the first error.
type snapshotWriter struct {
	to io.Writer
	// coder has the records that are not written yet. To write each by itself would take longer.
	coder coder
	err   error
}

func (w *snapshotWriter) flush() {
	if w.err == nil {
		_, w.err = w.to.Write(w.coder.buf)
	}
	w.coder.buf = w.coder.buf[:0]
}

func writeRecord[T any](w *snapshotWriter, kind byte, x *T, fields func(*coder, *T)) {
	c := &w.coder
	c.buf = append(c.buf, kind, 0, 0, 0, 0)
	start := len(c.buf)
	fields(c, x)
	size := len(c.buf) - start
	if size > maxRecordBytes {
		w.err = fmt.Errorf("a record of %d bytes is above the limit of %d", size, maxRecordBytes)
	}
	binary.LittleEndian.PutUint32(c.buf[start-4:], uint32(size))
	if len(c.buf) >= snapshotBufferBytes {
		w.flush()
	}
}

func writeRecords[T any](w *snapshotWriter, kind byte, xs iter.Seq[*T], fields func(*coder, *T)) {
	for x := range xs {
		if writeRecord(w, kind, x, fields); w.err != nil {
			return
		}
	}
}

// readSnapshot reads and verifies a snapshot. The error wraps ErrMalformed if the file is damaged, incomplete
// or not a snapshot, and ErrNewer if a newer lockd has written it.
func readSnapshot(from io.Reader) (*snapshotReader, error) {
	buffer, sum := bufio.NewReaderSize(from, snapshotBufferBytes), crc32.New(castagnoli)
	r := &snapshotReader{from: io.TeeReader(buffer, sum)}
	if err := r.readRecords(); err != nil {
		return nil, fmt.Errorf("snapshot: %w", err)
	}
	want := sum.Sum32()
	stored, err := r.read(4)
	if err != nil {
		return nil, fmt.Errorf("snapshot: %w", err)
	}
	if got := binary.LittleEndian.Uint32(stored); got != want {
		return nil, fmt.Errorf("snapshot: %w: checksum %08x, but the file has %08x", ErrMalformed, want, got)
	}
	if _, err := buffer.ReadByte(); !errors.Is(err, io.EOF) {
		return nil, errors.Join(fmt.Errorf("snapshot: %w: data after the end", ErrMalformed), err)
	}
	if r.users, err = access.Load(r.header.Access, r.loadedUsers); err == nil {
		r.loader.Policy(r.users)
		r.table, err = r.loader.Table()
	}
	if err == nil {
		r.members, err = membership.Load(r.loaded)
	}
	if err != nil {
		return nil, fmt.Errorf("snapshot: %w: %w", ErrMalformed, err)
	}
	size := r.table.Snapshot().Size()
	if size.Sessions+size.Replies+size.Holds+size.Requests+size.Endings != r.records {
		return nil, fmt.Errorf("snapshot: %w: a record appears twice", ErrMalformed)
	}
	return r, nil
}

// snapshotReader reads a snapshot. Its table, members, users and header are the content.
type snapshotReader struct {
	table   *gate.Table
	members *membership.Registry
	users   *access.Registry
	header  *header

	from io.Reader
	buf  []byte
	// coder decodes the current record. To allocate one for each would take longer.
	coder       coder
	loader      *gate.Loader
	loaded      []membership.Member
	loadedUsers []*access.User
	// records counts the records that have a part in the size of the table.
	records int
}

// read returns the next n bytes, which are valid until the next call.
func (r *snapshotReader) read(n int) ([]byte, error) {
	r.buf = slices.Grow(r.buf[:0], n)[:n]
	_, err := io.ReadFull(r.from, r.buf)
	if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
		err = fmt.Errorf("%w: incomplete", ErrMalformed)
	}
	return r.buf, err
}

// readRecords reads everything but the checksum.
func (r *snapshotReader) readRecords() error {
	head, err := r.read(len(snapshotMagic) + 1)
	if err != nil {
		return err
	}
	if string(head[:len(snapshotMagic)]) != snapshotMagic {
		return fmt.Errorf("%w: not a lockd snapshot", ErrMalformed)
	}
	if err := checkVersion(head[len(snapshotMagic)]); err != nil {
		return err
	}
	for {
		head, err := r.read(5)
		if err != nil {
			return err
		}
		kind, size := head[0], binary.LittleEndian.Uint32(head[1:])
		if size > maxRecordBytes {
			return fmt.Errorf("%w: a record of %d bytes", ErrMalformed, size)
		}
		record, err := r.read(int(size))
		if err != nil {
			return err
		}
		if (kind == headerRecord) != (r.header == nil) {
			return fmt.Errorf("%w: the header is not the first record", ErrMalformed)
		}
		if kind == endRecord {
			return nil
		}
		if err := r.load(kind, record); err != nil {
			return fmt.Errorf("record of kind %d: %w", kind, err)
		}
	}
}

// load decodes a record and gives it to the loader.
func (r *snapshotReader) load(kind byte, record []byte) (err error) {
	switch kind {
	case sessionRecord, replyRecord, holdRecord, requestRecord, endingRecord:
		r.records++
	}
	switch kind {
	case headerRecord:
		if r.header, err = decode(record, headerFields); err == nil {
			r.loader = gate.NewLoader(r.header.Counters)
			err = CheckLevel(r.header.Counters.Level())
		}
		return err
	case memberRecord:
		return loadRecord(r, record, memberFields, func(m *membership.Member) { r.loaded = append(r.loaded, *m) })
	case userRecord:
		return loadRecord(r, record, userFields, func(u *access.User) { r.loadedUsers = append(r.loadedUsers, u) })
	case breakRecord:
		return loadRecord(r, record, endingFields, r.loader.Break)
	case sessionRecord:
		return loadRecord(r, record, sessionFields, r.loader.Session)
	case taskRecord:
		return loadRecord(r, record, taskFields, r.loader.Task)
	case acksRecord:
		return loadRecord(r, record, acksFields, r.loader.Acks)
	case replyRecord:
		return loadRecord(r, record, replyFields, r.loader.Reply)
	case holdRecord:
		return loadRecord(r, record, holdFields, func(h *gate.Hold) {
			r.loader.ShareClient(h)
			r.loader.Hold(h)
		})
	case requestRecord:
		return loadRecord(r, record, requestFields, r.loader.Request)
	case endingRecord:
		return loadRecord(r, record, endingFields, r.loader.Ending)
	}
	return fmt.Errorf("%w: unknown record", ErrNewer)
}

func loadRecord[T any](r *snapshotReader, record []byte, fields func(*coder, *T), load func(*T)) error {
	x := new(T)
	if decodeNext(&r.coder, record, x, fields) == nil {
		load(x)
	}
	return r.coder.err
}
