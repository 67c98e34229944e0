package httpapi

import (
	"crypto/rand"
	"encoding/hex"
	"strconv"
	"strings"
	"sync/atomic"
)

// requestIDs makes ids that are unique in the cluster.
type requestIDs struct {
	prefix string
	last   atomic.Uint64
}

func newRequestIDs() *requestIDs {
	var random [6]byte
	// crypto/rand.Read never fails.
	_, _ = rand.Read(random[:])
	// The letter keeps an id from being read as a number.
	return &requestIDs{prefix: "r" + hex.EncodeToString(random[:]) + "-"}
}

func (ids *requestIDs) next() string { return ids.prefix + strconv.FormatUint(ids.last.Add(1), 16) }

// validRequestID reports whether an id that a client chose is safe in answers and logs.
func validRequestID(id string) bool {
	const allowed = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_.:"
	return id != "" && len(id) <= maxRequestIDBytes && strings.Trim(id, allowed) == ""
}
