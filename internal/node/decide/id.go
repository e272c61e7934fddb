package decide

import (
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

// setCallID derives c.id, and the ID of c's receipt, from r.ID and the keys of the applied
// policies. Every node derives the same c.id.
func (e *Engine) setCallID(c *check, r *policy.Request) {
	var buf [256]byte
	b := binary.AppendUvarint(buf[:0], uint64(len(r.ID)))
	b = append(b, r.ID...)

	// The key is hashed too, because a global policy has one subject for all keys. Two clients that
	// choose the same ID must not be taken for one.
	b = binary.AppendUvarint(b, uint64(len(r.Key)))
	b = append(b, r.Key...)
	b = append(b, r.DefaultKey...)

	var scope limiter.Subject // a sum, so that the order of the policies does not matter
	for i := range c.applied {
		if a := &c.applied[i]; !a.Exempt && !a.Unlimited && !a.CooldownOnly {
			s := e.counterSubject(r, a, c.byFingerprint)
			scope.Hi += s.Hi
			scope.Lo += s.Lo
		}
	}

	b = binary.LittleEndian.AppendUint64(b, scope.Hi)
	b = binary.LittleEndian.AppendUint64(b, scope.Lo)
	c.id = limiter.CallID(e.options.Identity.Subject(idNamespace, string(b)))
	if c.receipt == nil {
		return
	}

	// The owner remembers the expiry, so a repeat gets the same receipt, and a later use of the
	// ID a new one.
	c.receipt.ID = limiter.ReceiptID{Hi: c.id.Hi, Lo: uint64(c.receipt.Expires.UnixMilli())}
}

// checkIDReuse empties d and returns an input error if d denies because its ID belongs to a
// different call. Otherwise it returns err, and leaves d.Repeated set only if nothing was charged.
func checkIDReuse(d *policy.Decision, err error) error {
	refusesID := func(l policy.LimitResult) bool { return l.Repeated && !l.Allowed && !l.Shadow }
	if !d.Allowed && slices.ContainsFunc(d.Limits, refusesID) {
		*d = policy.Decision{}
		return errIDReused
	}

	// An earlier attempt may have reached only some owners. This one has then charged the others.
	chargedNow := func(l policy.LimitResult) bool { return l.Allowed && !l.Repeated }
	d.Repeated = d.Repeated && d.Allowed && !slices.ContainsFunc(d.Limits, chargedNow)
	return err
}
