package clients

import (
	"bufio"
	"bytes"
	"context"
	"encoding/binary"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"net/http/httputil"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"lockd/test/real"
)

// maxLateness is the longest delay of a late acquire.
const maxLateness = 600 * time.Millisecond

// crowdNetwork connects a client to the nodes. Unlike real.Proxy, it parses requests, so that one can overtake another.
type crowdNetwork struct {
	// epoch counts the silences. A connection of an earlier epoch carries nothing, not even its closing, as if a
	// firewall had forgotten it.
	epoch atomic.Int64
	// delaysAcquires makes acquires arrive late, even if their client has hung up by then.
	delaysAcquires atomic.Bool
	delayed        atomic.Uint64
	// streamed counts the messages that have reached a node over a stream.
	streamed atomic.Uint64
	// onlyNode, if set, is the only node that accepts new connections.
	onlyNode atomic.Pointer[real.Node]
}

// silence makes all open connections silent. New ones work.
func (n *crowdNetwork) silence() { n.epoch.Add(1) }

// listen returns a URL that leads to node.
func (n *crowdNetwork) listen(x *trial, node *real.Node) string {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	x.must(err)
	var running sync.WaitGroup
	x.Cleanup(func() {
		_ = listener.Close()
		running.Wait()
	})
	running.Go(func() {
		for near, err := listener.Accept(); err == nil; near, err = listener.Accept() {
			running.Go(func() { n.serve(x.Context(), near, node) })
		}
	})
	return "http://" + listener.Addr().String()
}

func (n *crowdNetwork) serve(ctx context.Context, near net.Conn, node *real.Node) {
	defer near.Close()
	if only := n.onlyNode.Load(); only != nil && only != node {
		return
	}
	far, err := net.Dial("tcp", strings.TrimPrefix(node.URL, "http://"))
	if err != nil {
		return
	}
	defer far.Close()
	defer context.AfterFunc(ctx, func() {
		_ = near.Close()
		_ = far.Close()
	})()
	epoch := n.epoch.Load()
	isSilent := func() bool { return n.epoch.Load() != epoch }
	toClient, toNode := silenceableConn{near, isSilent}, silenceableConn{far, isSilent}
	var responses sync.WaitGroup
	responses.Go(func() {
		_, _ = io.Copy(toClient, far) // an error is a hang-up, too
		toClient.hangUp()
	})
	n.forwardRequests(ctx, toNode, bufio.NewReader(near))
	toNode.hangUp()
	responses.Wait()
}

// forwardRequests ignores errors of writing, because the other direction notices them.
func (n *crowdNetwork) forwardRequests(ctx context.Context, node silenceableConn, from *bufio.Reader) {
	var late sync.WaitGroup
	defer late.Wait()
	for {
		raw, err := readClientMessage(from)
		if err != nil {
			return
		}
		if beginsFrame(raw[0]) && !node.isSilent() {
			n.streamed.Add(1)
		}
		if !n.delaysAcquires.Load() || !bytes.Contains(raw, []byte("/acquire")) {
			_, _ = node.Write(raw)
			continue
		}
		random := rand.New(rand.NewPCG(*crowdSeed, n.delayed.Add(1)))
		late.Go(func() {
			real.Pause(ctx, randomTime(random, maxLateness))
			_, _ = node.Write(raw)
			real.Pause(ctx, maxLateness) // a node may drop a request whose connection has closed
		})
	}
}

// beginsFrame tells WebSocket from HTTP. A method begins with a capital letter, and a frame never does, because
// that would set a reserved bit.
func beginsFrame(first byte) bool { return first < 'A' || first > 'Z' }

// readClientMessage returns the next HTTP request or WebSocket message.
func readClientMessage(from *bufio.Reader) ([]byte, error) {
	first, err := from.Peek(1)
	if err != nil {
		return nil, err
	}
	if beginsFrame(first[0]) {
		return readClientFrames(from)
	}
	request, err := http.ReadRequest(from)
	if err != nil {
		return nil, err
	}
	return httputil.DumpRequest(request, true)
}

// readClientFrames returns the frames of one message (RFC 6455, section 5.2). It changes their masks to zero,
// which makes the text searchable.
func readClientFrames(from *bufio.Reader) (frames []byte, err error) {
	take := func(size uint64) []byte {
		part := make([]byte, size)
		if err == nil {
			_, err = io.ReadFull(from, part)
		}
		return part
	}
	for isFinal := false; !isFinal && err == nil; {
		header := take(2)
		isFinal = header[0]&0x80 != 0
		size := uint64(header[1] & 0x7f)
		switch size {
		case 126:
			header = append(header, take(2)...)
			size = uint64(binary.BigEndian.Uint16(header[2:]))
		case 127:
			header = append(header, take(8)...)
			size = binary.BigEndian.Uint64(header[2:])
		}
		mask := take(4)
		frames = append(append(frames, header...), 0, 0, 0, 0)
		for i, masked := range take(size) {
			frames = append(frames, masked^mask[i%4])
		}
	}
	return frames, err
}

// silenceableConn writes to a connection until that falls silent.
type silenceableConn struct {
	conn     net.Conn
	isSilent func() bool
}

func (c silenceableConn) Write(data []byte) (int, error) {
	if c.isSilent() {
		return len(data), nil
	}
	return c.conn.Write(data)
}

func (c silenceableConn) hangUp() {
	if !c.isSilent() {
		_ = c.conn.Close()
	}
}
