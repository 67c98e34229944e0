package clonecheck

import (
	"bufio"
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"sync"
	"time"

	"lockd/internal/coalesce"
	"lockd/internal/patience"
)

// A kind says what a message is for.
type kind string

// The kinds of messages. The comments name the fields that each kind uses.
const (
	// The steps of a meeting, in this order. Both sides send the first three.
	kindHello   kind = "hello"   // Process
	kindNumbers kind = "numbers" // Number, Next, Written
	kindReady   kind = "ready"
	// The side with the higher id sends next and confirmed, the other side sends written.
	kindNext      kind = "next" // Number
	kindWritten   kind = "written"
	kindConfirmed kind = "confirmed"
	// kindRefused may come instead of any step.
	kindRefused kind = "refused" // Outdated, Text

	kindAlive  kind = "alive"  // a sign of life; Slow
	kindPing   kind = "ping"   // Question
	kindWho    kind = "who"    // Question, Member, Process
	kindAnswer kind = "answer" // Question; to kindWho also Process, Age and Address
)

// A message is sent as JSON behind its length, a big-endian uint16.
type message struct {
	Kind     kind          `json:"kind"`
	Question uint64        `json:"question,omitempty"` // counted up by the side that asks
	Process  string        `json:"process,omitempty"`
	Member   string        `json:"member,omitempty"`
	Number   number        `json:"number,omitzero"`
	Next     number        `json:"next,omitzero"`
	Written  time.Time     `json:"written,omitzero"`
	Age      time.Duration `json:"age,omitempty"`
	Address  string        `json:"address,omitempty"`
	Outdated bool          `json:"outdated,omitempty"`
	Slow     bool          `json:"slow,omitempty"` // the sender waits for its disk
	Text     string        `json:"text,omitempty"`
}

// A connection carries the messages of a meeting. It answers questions at any time, even while
// the disk hangs, and passes all other messages to steps.
type connection struct {
	conn  net.Conn
	ctx   context.Context // ends with the connection
	end   context.CancelCauseFunc
	steps chan message
	queue chan []byte
	// who answers a question about another member.
	who func(message) message
	// onSlow is called when the other side says that it waits for its disk.
	onSlow func()
	tasks  sync.WaitGroup

	mu           sync.Mutex
	lastQuestion uint64
	questions    map[uint64]chan message // that this side asked
	answering    int                     // questions that the other side asked
}

func newConnection(ctx context.Context, conn net.Conn, who func(message) message, onSlow func()) *connection {
	c := &connection{
		conn: conn, who: who, onSlow: onSlow,
		steps: make(chan message, maxQueued), queue: make(chan []byte, maxQueued),
		questions: make(map[uint64]chan message),
	}
	c.ctx, c.end = context.WithCancelCause(ctx)
	context.AfterFunc(c.ctx, c.close)
	return c
}

// close closes the TCP connection. Closing a TLS connection would first try to tell the other
// side, which may block.
func (c *connection) close() {
	conn := c.conn
	if secure, ok := conn.(interface{ NetConn() net.Conn }); ok {
		conn = secure.NetConn()
	}
	_ = conn.Close()
}

// send queues a message. The connection ends if the other side does not read.
func (c *connection) send(m message) {
	text, err := json.Marshal(m)
	if err == nil && len(text) > maxMessageBytes {
		err = fmt.Errorf("%w: a message has %d bytes", ErrProtocol, len(text))
	}
	if err != nil {
		c.end(err)
		return
	}
	select {
	case c.queue <- append(binary.BigEndian.AppendUint16(nil, uint16(len(text))), text...):
	default:
		c.end(fmt.Errorf("%w: %d messages are waiting to be written", ErrSilent, maxQueued))
	}
}

func (c *connection) write() {
	alive := coalesce.Next(aliveEvery)
	for {
		select {
		case <-c.ctx.Done():
			return
		case <-alive:
			alive = coalesce.Next(aliveEvery)
			c.send(message{Kind: kindAlive})
		case text := <-c.queue:
			err := c.conn.SetWriteDeadline(time.Now().Add(writeTimeout))
			if err == nil {
				_, err = c.conn.Write(text)
			}
			if err != nil {
				c.end(err)
				return
			}
		}
	}
}

func (c *connection) read() {
	for in := bufio.NewReader(c); ; {
		m, err := readMessage(in)
		if err == nil {
			err = c.handle(m)
		}
		if err != nil {
			c.end(err)
			return
		}
	}
}

// Read reads from the connection. It fails after silenceTimeout without a byte.
func (c *connection) Read(b []byte) (n int, err error) {
	if n, err = patience.Read(c.conn, b, silenceTimeout); errors.Is(err, os.ErrDeadlineExceeded) {
		err = fmt.Errorf("%w for %v", ErrSilent, silenceTimeout)
	}
	return n, err
}

func readMessage(in io.Reader) (message, error) {
	var length [2]byte
	if _, err := io.ReadFull(in, length[:]); err != nil {
		return message{}, err
	}
	size := binary.BigEndian.Uint16(length[:])
	if size > maxMessageBytes {
		return message{}, fmt.Errorf("%w: a message has %d bytes", ErrProtocol, size)
	}
	text := make([]byte, size)
	if _, err := io.ReadFull(in, text); err != nil {
		return message{}, err
	}
	var m message
	if err := json.Unmarshal(text, &m); err != nil {
		return message{}, fmt.Errorf("%w: %w", ErrProtocol, err)
	}
	return m, nil
}

func (c *connection) handle(m message) error {
	switch m.Kind {
	case kindAlive:
		if m.Slow {
			c.onSlow()
		}
	case kindPing:
		c.send(message{Kind: kindAnswer, Question: m.Question})
	case kindWho:
		return c.answer(m)
	case kindAnswer:
		c.mu.Lock()
		defer c.mu.Unlock()
		if asked := c.questions[m.Question]; asked != nil {
			delete(c.questions, m.Question)
			asked <- m
		}
	default:
		select {
		case c.steps <- m:
		default:
			return fmt.Errorf("%w: %d steps at once", ErrProtocol, maxQueued)
		}
	}
	return nil
}

// answer answers a question about another member, which may take a while.
func (c *connection) answer(question message) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.answering == maxQuestions {
		return fmt.Errorf("%w: %d questions at once", ErrProtocol, maxQuestions)
	}
	c.answering++
	c.tasks.Go(func() {
		answer := c.who(question)
		answer.Kind, answer.Question = kindAnswer, question.Question
		c.send(answer)
		c.mu.Lock()
		defer c.mu.Unlock()
		c.answering--
	})
	return nil
}

// ask sends a question and returns the answer, or false if there is none in time.
func (c *connection) ask(question message, timeout time.Duration) (answer message, ok bool) {
	answered := make(chan message, 1)
	c.mu.Lock()
	c.lastQuestion++
	question.Question = c.lastQuestion
	c.questions[question.Question] = answered
	c.mu.Unlock()
	defer func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		delete(c.questions, question.Question)
	}()
	c.send(question)
	select {
	case answer = <-answered:
		return answer, true
	case <-time.After(timeout):
	case <-c.ctx.Done():
	}
	return message{}, false
}

// answers reports whether the other process is alive. It ends the connection if not.
func (c *connection) answers() bool {
	for range pingAttempts {
		if _, ok := c.ask(message{Kind: kindPing}, pingTimeout); ok {
			return true
		}
	}
	c.end(ErrSilent)
	return false
}
