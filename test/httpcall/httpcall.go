package httpcall

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strconv"
	"time"

	"lockd/api"
)

// Client says how to send requests. Only HTTP is required.
type Client struct {
	HTTP *http.Client
	// Timeout limits a request together with the reading of its response.
	Timeout time.Duration
	// Token is an API token.
	Token string
	// ClientID is sent as api.HeaderClientID.
	ClientID string
	// Once keeps net/http from sending a body again on another connection.
	Once bool
	// Inspect sees each response before its body is read. If it reads the body, it must replace it.
	Inspect func(request *http.Request, sent []byte, response *http.Response)
}

// Response is the result of one request. If Err is set, the other fields are zero.
type Response struct {
	Status int
	Header http.Header
	Body   []byte
	Err    error
}

// Do sends one request. body is nil, a string that is sent as it is, or a value that is sent as
// JSON. Do panics if its arguments make no request.
func (c Client) Do(ctx context.Context, method, url string, body any) Response {
	if c.Timeout > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, c.Timeout)
		defer cancel()
	}
	sent, encodeErr := encode(body)
	request, err := http.NewRequestWithContext(ctx, method, url, bytes.NewReader(sent))
	if err := errors.Join(encodeErr, err); err != nil {
		panic("httpcall: " + err.Error())
	}
	if len(sent) > 0 {
		request.Header.Set("Content-Type", api.ContentJSON)
	}
	if c.Token != "" {
		request.Header.Set("Authorization", "Bearer "+c.Token)
	}
	if c.ClientID != "" {
		request.Header.Set(api.HeaderClientID, c.ClientID)
	}
	if c.Once {
		request.GetBody = nil
	}
	response, err := c.HTTP.Do(request)
	if err != nil {
		return Response{Err: err}
	}
	defer response.Body.Close()
	if c.Inspect != nil {
		c.Inspect(request, sent, response)
	}
	text, err := io.ReadAll(response.Body)
	if err != nil {
		return Response{Err: err}
	}
	return Response{Status: response.StatusCode, Header: response.Header, Body: text}
}

func encode(body any) ([]byte, error) {
	if text, ok := body.(string); ok || body == nil {
		return []byte(text), nil
	}
	return json.Marshal(body)
}

// Unsent reports whether no connection was made. A request of a Client with Once has then reached no
// node. After any other error, its outcome is unknown.
func (r Response) Unsent() bool {
	failed, ok := errors.AsType[*net.OpError](r.Err)
	return ok && failed.Op == "dial"
}

// Node returns the name of the node that responded.
func (r Response) Node() string { return r.Header.Get(api.HeaderNode) }

// Index returns the log index that the response reports, or 0.
func (r Response) Index() uint64 {
	index, _ := strconv.ParseUint(r.Header.Get(api.HeaderIndex), 10, 64)
	return index
}

// OK returns an error unless the status is 200. It decodes the body into v, unless v is nil.
func (r Response) OK(v any) error {
	switch {
	case r.Err != nil:
		return r.Err
	case r.Status != http.StatusOK:
		return fmt.Errorf("status %d: %s", r.Status, r.Body)
	case v == nil:
		return nil
	}
	return json.Unmarshal(r.Body, v)
}
