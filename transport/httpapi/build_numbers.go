package httpapi

import (
	"lockd/api"
	"lockd/gate"
	"lockd/transport/httpapi/internal/operation"
)

// setBuildNumber checks and converts the build number of an acquire (rule 31). op has its names.
func (r *request) setBuildNumber(op *gate.Acquire, b *api.LockAcquire) {
	const field = "build_number"
	op.BuildNumber = b.BuildNumber
	checkRange(r, field, op.BuildNumber, 1, gate.MaxBuildNumber)
	hasSession := b.Session != "" || b.TTL != 0
	switch {
	case op.BuildNumber == 0:
	case len(op.Wants) != 1, b.Any != 0, b.Where != nil:
		r.refuseField(field, "is for one reference; send no further references, and neither any nor where")
	case op.Wants[0].Mode != gate.Exclusive, op.Wants[0].Scope != gate.Node, b.Limit != 0:
		r.refuseField(field, "is for an exclusive lock of the reference alone; leave out mode, scope and limit")
	case b.Persistent, !hasSession:
		r.refuseField(field, "is not for persistent holds; send session or ttl")
	}
}

func resetBuildNumber(r *request) operation.Operation {
	var b api.BuildNumberReset
	r.read(&b)
	return r.command(gate.Reference, &gate.ResetBuildNumber{Name: r.ref("ref", b.Ref)}, "", new(api.Once))
}
