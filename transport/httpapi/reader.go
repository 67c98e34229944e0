package httpapi

import (
	"encoding/binary"
	"net/http"
	"time"

	"lockd/api"
	"lockd/cluster"
	"lockd/gate"
	"lockd/transport/httpapi/internal/readmodel"
)

// NewReader returns the function that a node needs to answer the queries of this package. The
// function returns the status of the answer in two bytes, and then its JSON. It returns
// nothing if it does not know the query. It takes times from clock and is safe for
// concurrent use.
func NewReader(clock func() time.Time) cluster.Reader {
	return func(view *gate.View, index uint64, lease readmodel.Lease, encoded []byte) []byte {
		var q readmodel.Query
		if err := api.Unmarshal(encoded, &q); err != nil {
			return nil
		}
		body, status := readmodel.Answer(&q, view, index, lease, clock()), http.StatusOK
		switch body := body.(type) {
		case nil:
			return nil
		case *api.Problem:
			status = body.Status
		}
		return append(binary.BigEndian.AppendUint16(nil, uint16(status)), marshal(body)...)
	}
}
