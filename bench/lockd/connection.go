package lockd

import (
	"bufio"
	"context"
	"net"
	"strconv"
	"time"
)

// connection is a transport over one HTTP/1.1 connection. One goroutine may use it at a time.
type connection struct {
	hosts         []string
	authorization string
	// at is the index of the preferred host.
	at int
	// conn is nil after a failure.
	conn   net.Conn
	reader *bufio.Reader
	// request and answer are reused buffers.
	request, answer []byte
}

// connect returns a connection that is opened by the first request.
func (c *cluster) connect(node int) *connection {
	n := &connection{at: node % nodes, authorization: c.authorization}
	for i := range nodes {
		n.hosts = append(n.hosts, c.address(i))
	}
	return n
}

func (n *connection) attempt(ctx context.Context, method, path string, body []byte) (reply, bool, error) {
	if err := n.open(ctx); err != nil {
		n.next()
		return reply{}, false, err
	}
	conn := n.conn
	stop := context.AfterFunc(ctx, func() { _ = conn.SetDeadline(time.Unix(1, 0)) })
	defer func() {
		if !stop() {
			n.close()
		}
	}()
	n.request = appendRequest(n.request[:0], n.hosts[n.at], n.authorization, method, path, body)
	if _, err := n.conn.Write(n.request); err != nil {
		n.next()
		return reply{}, true, err
	}
	status, answer, kept, err := readAnswer(n.reader, n.answer[:0])
	if err != nil {
		n.next()
		return reply{}, true, err
	}
	if n.answer = answer; !kept {
		n.close()
	}
	return reply{status, answer}, false, nil
}

// open connects to the preferred node if there is no connection, and limits the next request.
func (n *connection) open(ctx context.Context) error {
	if n.conn == nil {
		conn, err := (&net.Dialer{Timeout: probeTimeout}).DialContext(ctx, "tcp", n.hosts[n.at])
		if err != nil {
			return err
		}
		n.conn, n.reader = conn, bufio.NewReader(conn)
	}
	return n.conn.SetDeadline(time.Now().Add(answerTimeout))
}

// next prefers the next node.
func (n *connection) next() {
	n.close()
	n.at = (n.at + 1) % len(n.hosts)
}

func (n *connection) close() {
	if n.conn != nil {
		_ = n.conn.Close()
		n.conn, n.reader = nil, nil
	}
}

// appendRequest appends an HTTP/1.1 request. A nil body sends none.
func appendRequest(b []byte, host, authorization, method, path string, body []byte) []byte {
	b = append(append(append(append(b, method...), ' '), path...), " HTTP/1.1\r\nHost: "...)
	b = append(append(b, host...), "\r\nUser-Agent: lockd-bench\r\n"...)
	if authorization != "" {
		b = append(append(append(b, "Authorization: "...), authorization...), "\r\n"...)
	}
	if body == nil {
		return append(b, "\r\n"...)
	}
	b = append(b, "Content-Type: application/json\r\nContent-Length: "...)
	b = strconv.AppendInt(b, int64(len(body)), 10)
	return append(append(b, "\r\n\r\n"...), body...)
}
