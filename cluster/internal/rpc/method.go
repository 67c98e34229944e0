package rpc

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"lockd/cluster/internal/env"

	"github.com/hashicorp/raft"
)

// A Method is one kind of request with one response. The response begins with a status, and continues
// with a Resp if that is StatusOK.
type Method[Req, Resp any] struct {
	Kind     byte
	Request  Codec[Req]
	Response Codec[Resp]
}

// A Codec encodes and decodes one type of message. Decode reports an error in Decoder.Err.
type Codec[T any] struct {
	Append func([]byte, T) []byte
	Decode func(*Decoder) T
}

// None is a message without content.
type None struct{}

// NoContent is the Codec of None.
var NoContent = Codec[None]{
	Append: func(b []byte, _ None) []byte { return b },
	Decode: func(*Decoder) None { return None{} },
}

// Call sends one request to a member and returns the response. The errors are those of Client.Call
// and ErrorOf, and ErrTransferFailed.
func (m *Method[Req, Resp]) Call(ctx context.Context, c *Client, member raft.ServerID, request Req) (Resp, error) {
	var none Resp
	payload, err := c.Call(ctx, member, m.Kind, m.Request.Append(nil, request))
	if err != nil {
		return none, err
	}
	d := NewDecoder(payload)
	if status := d.Byte(); status == StatusFailed && d.More() {
		reason := strings.TrimPrefix(string(d.Rest()), env.ErrTransferFailed.Error()+": ")
		return none, fmt.Errorf("%w: %s", env.ErrTransferFailed, reason)
	} else if status != StatusOK {
		return none, ErrorOf(status)
	}
	response := m.Response.Decode(d)
	if d.Err != nil {
		return none, fmt.Errorf("%w: response from %s: %v", env.ErrOutcomeUnknown, member, d.Err)
	}
	return response, nil
}

// Handle has s serve the requests of this kind with handler. Of its errors, only the status reaches the
// caller, and the text of an ErrTransferFailed.
func (m *Method[Req, Resp]) Handle(s *Server, handler func(context.Context, Req) (Resp, error)) {
	s.Handle(m.Kind, func(ctx context.Context, payload []byte) []byte {
		d := NewDecoder(payload)
		request := m.Request.Decode(d)
		if d.Err != nil {
			return []byte{StatusOf(d.Err)}
		}
		switch response, err := handler(ctx, request); {
		case err == nil:
			return m.Response.Append([]byte{StatusOK}, response)
		case errors.Is(err, env.ErrTransferFailed):
			return append([]byte{StatusFailed}, err.Error()...)
		default:
			return []byte{StatusOf(err)}
		}
	})
}
