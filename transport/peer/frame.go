package peer

import (
	"bufio"
	"encoding/binary"
	"fmt"
	"io"
)

// A frameType says what a frame means. Zero is not a type.
type frameType byte

const (
	frameRequest frameType = 1 + iota // from the dialling node
	frameAnswer                       // from the accepting node, more answers follow
	frameFinal                        // from the accepting node, the last answer
	frameFailure                      // from the accepting node, the payload says why there is no answer
	frameCancel                       // from the dialling node, which gives the request up
	framePing                         // from the dialling node
	framePong                         // from the accepting node, answers a ping or other bytes
	frameTypes                        // the number of types, zero included
)

const frameHeaderBytes = 4 + 1 + 1 + 8

// A frame is one message on a link.
type frame struct {
	typ     frameType
	kind    byte // of request, chosen by the caller of Send
	id      uint64
	payload []byte
}

func appendFrame(b []byte, f frame) []byte {
	b = binary.BigEndian.AppendUint32(b, uint32(len(f.payload)))
	b = append(b, byte(f.typ), f.kind)
	b = binary.BigEndian.AppendUint64(b, f.id)
	return append(b, f.payload...)
}

// readFrame reads one frame with a payload of at most limit bytes. It returns io.EOF only
// between two frames.
func readFrame(r *bufio.Reader, limit uint32) (frame, error) {
	header, err := r.Peek(frameHeaderBytes)
	if err != nil {
		if len(header) > 0 && err == io.EOF {
			err = io.ErrUnexpectedEOF
		}
		return frame{}, err
	}
	length := binary.BigEndian.Uint32(header)
	f := frame{typ: frameType(header[4]), kind: header[5], id: binary.BigEndian.Uint64(header[6:])}
	if f.typ == 0 || f.typ >= frameTypes {
		return frame{}, fmt.Errorf("%w: frame type %d", ErrProtocol, f.typ)
	}
	if length > limit {
		return frame{}, fmt.Errorf("%w: %d bytes, %d are allowed", ErrTooLarge, length, limit)
	}
	_, _ = r.Discard(frameHeaderBytes) // cannot fail, because Peek has buffered these bytes
	f.payload = make([]byte, length)
	if _, err := io.ReadFull(r, f.payload); err != nil {
		if err == io.EOF {
			err = io.ErrUnexpectedEOF
		}
		return frame{}, err
	}
	return f, nil
}
