package peer

import "fmt"

// A messageScanner follows one message of raft, a byte for its type and a value in
// MessagePack, to know where it ends and what it costs. A value of one byte may take a
// hundred when raft's transport decodes it.
type messageScanner struct {
	begun   int    // values that have begun
	missing int    // values that have not, as far as is known
	kind    byte   // of the present value
	length  uint64 // of the present value, as far as it was read
	digits  uint8  // bytes of length that are missing
	skip    uint64 // bytes of the present value that are missing
}

// payloadBytes and lengthBytes have, for each first byte of a value, how many bytes always
// follow, and how many bytes have its length.
var (
	payloadBytes = [256]uint8{
		0xca: 4, 0xcb: 8, 0xcc: 1, 0xcd: 2, 0xce: 4, 0xcf: 8, 0xd0: 1, 0xd1: 2, 0xd2: 4, 0xd3: 8, // numbers
		0xd4: 2, 0xd5: 3, 0xd6: 5, 0xd7: 9, 0xd8: 17, // extensions
	}
	lengthBytes = [256]uint8{
		0xc4: 1, 0xc5: 2, 0xc6: 4, 0xc7: 1, 0xc8: 2, 0xc9: 4, 0xd9: 1, 0xda: 2, 0xdb: 4, // bytes, extensions, text
		0xdc: 2, 0xdd: 4, 0xde: 2, 0xdf: 4, // arrays and maps
	}
)

func newMessageScanner() messageScanner { return messageScanner{missing: 2} }

// isComplete reports whether the message has ended.
func (s *messageScanner) isComplete() bool { return s.missing == 0 && s.digits == 0 && s.skip == 0 }

// values returns how many values the message is known to have.
func (s *messageScanner) values() int { return s.begun + s.missing }

// scan reads b up to the end of the message and returns what is left.
func (s *messageScanner) scan(b []byte) (rest []byte, err error) {
	for len(b) > 0 && !s.isComplete() {
		switch {
		case s.skip > 0:
			n := min(s.skip, uint64(len(b)))
			s.skip -= n
			b = b[n:]
			continue
		case s.digits > 0:
			s.length = s.length<<8 | uint64(b[0])
			if s.digits--; s.digits == 0 {
				s.measure()
			}
		default:
			s.begin(b[0])
		}
		b = b[1:]
		if s.values() > maxRPCValues || s.skip > maxRPCBytes {
			return nil, fmt.Errorf("%w: a Raft message has %d values, and one of them %d bytes or more",
				ErrTooLarge, s.values(), s.skip)
		}
	}
	return b, nil
}

func (s *messageScanner) begin(kind byte) {
	s.begun++
	s.missing--
	s.kind, s.length, s.digits, s.skip = kind, 0, lengthBytes[kind], uint64(payloadBytes[kind])
	switch {
	case kind>>4 == 0x8: // a short map
		s.missing += 2 * int(kind&0xf)
	case kind>>4 == 0x9: // a short array
		s.missing += int(kind & 0xf)
	case kind>>5 == 0x5: // a short text
		s.skip = uint64(kind & 0x1f)
	}
}

// measure uses the length of the present value.
func (s *messageScanner) measure() {
	switch s.kind {
	case 0xdc, 0xdd: // an array
		s.missing += int(s.length)
	case 0xde, 0xdf: // a map
		s.missing += 2 * int(s.length)
	case 0xc7, 0xc8, 0xc9: // an extension, which has a byte for its type
		s.skip = s.length + 1
	default:
		s.skip = s.length
	}
}
