package decide

import (
	"context"
	"encoding/binary"
	"slices"

	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

// idNamespace separates the hashes of IDs from subjects. No policy can have this name.
const idNamespace = "\x00id"

var errIDReused = &policy.InputError{
	Field:  "id",
	Detail: "was used in the last ten minutes for a call with another cost, or without a lease or receipt: repeat that call unchanged, or use a new id",
}

// identify gives what the ID of r, scoped to the applied policies and their keys. Every node
// derives the same value.
func (e *Engine) identify(what *asking, r *policy.Request, applied []policy.Applied) {
	var buf [256]byte
	b := binary.AppendUvarint(buf[:0], uint64(len(r.ID)))
	b = append(b, r.ID...)
	// The key counts by itself too, because a global policy has one subject for all keys.
	b = binary.AppendUvarint(b, uint64(len(r.Key)))
	b = append(append(b, r.Key...), r.DefaultKey...)
	var scope limiter.Subject // a sum, so that the order of the policies does not matter
	for i := range applied {
		if a := &applied[i]; !a.Exempt && !a.Unlimited {
			s := e.counterSubject(r, a, what.named)
			scope.Hi, scope.Lo = scope.Hi+s.Hi, scope.Lo+s.Lo
		}
	}
	b = binary.LittleEndian.AppendUint64(binary.LittleEndian.AppendUint64(b, scope.Hi), scope.Lo)
	what.id = limiter.CallID(e.options.Identity.Subject(idNamespace, string(b)))
	if what.draft == nil {
		return
	}
	what.draft.identify(what.id)
	if what.op == limiter.Peek { // a peek would leave no record of the ID
		what.op, what.free = limiter.Take, true
	}
}

// LeaseID returns the lease that the request's ID stands for. ok is false if it has no ID.
func (j *Joint) LeaseID() (id limiter.LeaseID, ok bool) {
	return limiter.LeaseID(j.what.id), j.what.id != limiter.CallID{}
}

// Abandon reports whether j has an ID and its caller has gone. If so, it undoes what the owners
// have admitted. To release the lease instead could take the slots from a retry.
func (e *Engine) Abandon(ctx context.Context, j *Joint) bool {
	if j.what.id == (limiter.CallID{}) || !cancelled(ctx) {
		return false
	}
	for i := range j.Asks {
		if a := &j.Asks[i]; a.Err == nil && a.Results[0].Source != limiter.SourceShare {
			e.options.Share.Undo(a.Call, a.Results, j.began)
		}
	}
	return true
}

// checkReuse empties d and returns an input error if d denies because its ID belongs to a
// different call. Otherwise it returns err, and leaves d.Repeated set only if nothing was charged.
func checkReuse(d *policy.Decision, err error) error {
	if !d.Allowed && slices.ContainsFunc(d.Limits, func(l policy.LimitResult) bool { return l.Repeated && !l.Allowed && !l.Shadow }) {
		*d = policy.Decision{}
		return errIDReused
	}
	d.Repeated = d.Repeated && d.Allowed && !slices.ContainsFunc(d.Limits, func(l policy.LimitResult) bool { return l.Allowed && !l.Repeated })
	return err
}
