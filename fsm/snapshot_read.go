package fsm

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"slices"

	"lockd/fsm/access"
	"lockd/fsm/membership"
	"lockd/gate"
	"lockd/internal/twocores"
)

// snapshotContent is what a snapshot contains.
type snapshotContent struct {
	table   lockTable
	members *membership.Registry
	users   *access.Registry
	header  *header
}

// readSnapshot reads and verifies a snapshot. The error wraps ErrMalformed if the file is damaged, incomplete
// or not a snapshot, and ErrNewer if a newer lockd has written it.
func readSnapshot(from io.Reader) (*snapshotContent, error) {
	r, l := &snapshotReader{from: bufio.NewReaderSize(from, snapshotBufferBytes)}, new(snapshotLoader)
	// The other core sets err, which may be read only after the loop.
	err := io.ErrUnexpectedEOF
	for x := range twocores.Ahead(func(yield func(decodedRecord) bool) { err = r.readFile(yield) }) {
		l.load(x)
	}
	if err != nil {
		return nil, fmt.Errorf("snapshot: %w", err)
	}
	content, err := l.finish()
	if err != nil {
		return nil, fmt.Errorf("snapshot: %w: %w", ErrMalformed, err)
	}
	return content, nil
}

// A decodedRecord points to the message of a record.
type decodedRecord struct {
	kind    byte
	message any
}

// snapshotReader decodes the records of a snapshot.
type snapshotReader struct {
	from *bufio.Reader
	buf  []byte
	// sum is the checksum of all that was read.
	sum uint32
	// coder decodes the current record. To allocate one for each would take longer.
	coder coder
}

// read returns the next n bytes, which are valid until the next call.
func (r *snapshotReader) read(n int) ([]byte, error) {
	r.buf = slices.Grow(r.buf[:0], n)[:n]
	_, err := io.ReadFull(r.from, r.buf)
	if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
		err = fmt.Errorf("%w: incomplete", ErrMalformed)
	}
	r.sum = crc32.Update(r.sum, castagnoli, r.buf)
	return r.buf, err
}

// readFile yields the records, the header first. They count only if it returns nil.
func (r *snapshotReader) readFile(yield func(decodedRecord) bool) error {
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
	for first := true; ; first = false {
		kind, record, err := r.readRecord()
		switch {
		case err != nil:
			return err
		case (kind == headerRecord) != first:
			return fmt.Errorf("%w: the header is not the first record", ErrMalformed)
		case kind == endRecord:
			return r.readEnd()
		}
		message, err := r.decode(kind, record)
		if err != nil {
			return fmt.Errorf("record of kind %d: %w", kind, err)
		}
		if !yield(decodedRecord{kind, message}) {
			return nil
		}
	}
}

func (r *snapshotReader) readRecord() (kind byte, record []byte, err error) {
	head, err := r.read(5)
	if err != nil {
		return 0, nil, err
	}
	kind, size := head[0], binary.LittleEndian.Uint32(head[1:])
	if size > maxRecordBytes {
		return 0, nil, fmt.Errorf("%w: a record of %d bytes", ErrMalformed, size)
	}
	record, err = r.read(int(size))
	return kind, record, err
}

// readEnd reads what follows the end record.
func (r *snapshotReader) readEnd() error {
	want := r.sum
	stored, err := r.read(4)
	if err != nil {
		return err
	}
	if got := binary.LittleEndian.Uint32(stored); got != want {
		return fmt.Errorf("%w: checksum %08x, but the file has %08x", ErrMalformed, want, got)
	}
	if _, err := r.from.ReadByte(); !errors.Is(err, io.EOF) {
		return errors.Join(fmt.Errorf("%w: data after the end", ErrMalformed), err)
	}
	return nil
}

func (r *snapshotReader) decode(kind byte, record []byte) (any, error) {
	switch kind {
	case headerRecord:
		h, err := decodeRecord(r, record, headerFields)
		if err == nil {
			err = CheckLevel(h.Counters.Level())
		}
		return h, err
	case memberRecord:
		return decodeRecord(r, record, memberFields)
	case userRecord:
		return decodeRecord(r, record, userFields)
	case sessionRecord:
		return decodeRecord(r, record, sessionFields)
	case resourceRecord:
		return decodeRecord(r, record, resourceFields)
	case trackRecord:
		return decodeRecord(r, record, trackRecordFields)
	case buildRecord:
		return decodeRecord(r, record, buildRecordFields)
	case spansRecord:
		return decodeRecord(r, record, spanChunkFields)
	case freezeRecord:
		return decodeRecord(r, record, freezeFields)
	case taskRecord:
		return decodeRecord(r, record, taskFields)
	case acksRecord:
		return decodeRecord(r, record, acksFields)
	case replyRecord:
		return decodeRecord(r, record, replyFields)
	case holdRecord:
		return decodeRecord(r, record, holdFields)
	case requestRecord, removalRecord:
		return decodeRecord(r, record, requestFields)
	case endingRecord, breakRecord:
		return decodeRecord(r, record, endingFields)
	}
	return nil, fmt.Errorf("%w: unknown record", ErrNewer)
}

func decodeRecord[T any](r *snapshotReader, record []byte, fields func(*coder, *T)) (*T, error) {
	x := new(T)
	return x, decodeNext(&r.coder, record, x, fields)
}

// snapshotLoader builds the content of a snapshot from its records.
type snapshotLoader struct {
	header  *header
	table   *gate.Loader
	members []membership.Member
	users   []*access.User
	// records counts the records that have a part in the size of the table.
	records int
}

func (l *snapshotLoader) load(record decodedRecord) {
	switch record.kind {
	case sessionRecord, replyRecord, holdRecord, requestRecord, endingRecord:
		l.records++
	}
	switch x := record.message.(type) {
	case *header:
		l.header, l.table = x, gate.NewLoader(x.Counters)
		l.table.Together = twocores.Run
	case *membership.Member:
		l.members = append(l.members, *x)
	case *access.User:
		l.users = append(l.users, x)
	case *gate.Session:
		l.table.Session(x)
	case *gate.Resource:
		l.table.Resource(x)
	case *gate.TrackRecord:
		l.table.TrackRecord(x)
	case *gate.BuildRecord:
		l.table.BuildRecord(x)
	case *gate.SpanChunk:
		l.table.SpanChunk(x)
	case *gate.FreezeRecord:
		l.table.Freeze(x)
	case *gate.Task:
		l.table.Task(x)
	case *gate.Acks:
		l.table.Acks(x)
	case *gate.Reply:
		l.table.Reply(x)
	case *gate.Hold:
		l.table.ShareClient(x)
		l.table.Hold(x)
	case *gate.Request:
		l.table.Request(x)
	case *gate.Ending:
		if record.kind == breakRecord {
			l.table.Break(x)
		} else {
			l.table.Ending(x)
		}
	default:
		panic(fmt.Sprintf("fsm: a decoded %T is not loaded", x))
	}
}

// finish returns an error if the records break an invariant.
func (l *snapshotLoader) finish() (c *snapshotContent, err error) {
	c = &snapshotContent{header: l.header}
	if c.users, err = access.Load(l.header.Access, l.users); err != nil {
		return nil, err
	}
	l.table.Policy(c.users)
	if c.table, err = l.table.Table(); err != nil {
		return nil, err
	}
	if c.members, err = membership.Load(l.members); err != nil {
		return nil, err
	}
	size := c.table.Snapshot().Size()
	if size.Sessions+size.Replies+size.Holds+size.Requests+size.Endings != l.records {
		return nil, errors.New("a record appears twice")
	}
	return c, nil
}
