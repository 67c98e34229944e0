package fsm

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"iter"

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
	endRecord      byte = 0
	headerRecord   byte = 1
	sessionRecord  byte = 2
	acksRecord     byte = 3
	replyRecord    byte = 4
	holdRecord     byte = 5
	requestRecord  byte = 6
	endingRecord   byte = 7
	taskRecord     byte = 8
	memberRecord   byte = 9
	userRecord     byte = 10
	breakRecord    byte = 11
	removalRecord  byte = 12
	resourceRecord byte = 13
	freezeRecord   byte = 14
	trackRecord    byte = 15
	spansRecord    byte = 16
	buildRecord    byte = 17
)

const (
	// maxRecordBytes limits a record. The largest ones name gate.MaxWants names of
	// gate.MaxNameBytes, with their labels, attributes and last holders some 1.5 MB.
	maxRecordBytes = 2 << 20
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
	writeRecords(&w, resourceRecord, view.Resources(""), resourceFields)
	writeRecords(&w, trackRecord, view.AllTrackRecords(), trackRecordFields)
	writeRecords(&w, freezeRecord, view.AllFreezes(), freezeFields)
	writeRecords(&w, buildRecord, view.AllBuildRecords(), buildRecordFields)
	writeRecords(&w, taskRecord, view.AllTasks(), taskFields)
	writeRecords(&w, acksRecord, view.AllAcks(), acksFields)
	writeRecords(&w, replyRecord, view.AllReplies(), replyFields)
	writeRecords(&w, holdRecord, view.BorrowedHolds(), holdFields)
	writeRecords(&w, requestRecord, view.AllRequests(), requestFields)
	writeRecords(&w, removalRecord, view.AllRemovals(), requestFields)
	writeRecords(&w, endingRecord, view.AllEndings(), endingFields)
	writeRecords(&w, breakRecord, view.AllBreaks(), endingFields)
	writeRecords(&w, breakRecord, view.AllExpiries(), endingFields)
	writeRecords(&w, spansRecord, view.AllSpanChunks(), spanChunkFields)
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
