package httpapi

import (
	"strconv"

	"lockd/api"
	"lockd/gate"
)

// clientIDDigits is the length of api.HeaderClientID.
const clientIDDigits = 16

// readClientID sets x.who.ID if the request has api.HeaderClientID.
func (x *exchange) readClientID() *api.Problem {
	text := x.r.Header.Get(api.HeaderClientID)
	if text == "" {
		return nil
	}
	id, err := strconv.ParseUint(text, 16, 64)
	if err != nil || len(text) != clientIDDigits || id == 0 {
		return api.NewProblem(api.CodeInvalidRequest,
			"the header "+api.HeaderClientID+" must be 16 random hexadecimal digits; leave it out if you use one session")
	}
	x.who.ID = gate.ClientID(id)
	return nil
}

// needsClientID reports whether the lock table cannot take the client of cmd from its session, and needs to know it.
// Other commands leave the id out of the log.
func needsClientID(cmd *gate.Command) bool {
	switch op := cmd.Op.(type) {
	case *gate.OpenSession:
		return true
	case *gate.Acquire:
		return cmd.Session.IsZero() || op.Open != nil
	case *gate.Release, *gate.ReleaseRun:
		return cmd.Session.IsZero()
	}
	return false
}
