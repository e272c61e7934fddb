package wire

import (
	"errors"
	"slices"
	"time"

	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

// Reply is the result of one call.
type Reply struct {
	// Missing, if not empty, lists what the call's snapshot lacks. Nothing was charged.
	Missing []Lookup
	// Err is the error of the node's method. A policy.ErrInput, policy.ErrLapsed and
	// policy.ErrOverloaded keep their identity, other errors only their text.
	Err error
	// MaybeCharged is set if the call may have been charged despite Err. A decoded reply also has it
	// if the node's error was a limiter.ErrMaybeCharged or a policy.ErrMaybeApplied.
	MaybeCharged bool
	// Grant holds the decision, and the lease if there is one.
	policy.Grant
	// Charged is the encoded record of all that the request has been charged, if it keeps one.
	Charged string
}

// SetCharged sets r.Charged from the attributes of a call that has been executed.
func (r *Reply) SetCharged(attributes policy.Attributes) {
	if record := policy.ChargeRecordOf(attributes); record != nil {
		r.Charged = policy.EncodeCharged(record.All())
	}
}

// CopyCharged stores r.Charged in the record that the client's attributes keep.
func (r *Reply) CopyCharged(attributes policy.Attributes) {
	record := policy.ChargeRecordOf(attributes)
	if record == nil || r.Charged == "" {
		return
	}
	// The reply has the enclosing charges first, because the node may have refunded some.
	all, _ := policy.DecodeCharged(r.Charged)
	if n := len(record.Enclosing); len(all) >= n {
		*record = policy.ChargeRecord{Enclosing: all[:n:n], Own: all[n:]}
	}
}

// Append appends the encoded reply to b.
func (r *Reply) Append(b []byte) []byte {
	c := coder{out: b}
	r.code(&c)
	return c.out
}

// Decode reads a reply into a zero Reply.
func (r *Reply) Decode(data []byte) error {
	c := reader(data)
	r.code(c)
	return c.err()
}

func (r *Reply) code(c *coder) {
	for i := range list(c, &r.Missing, maxItems) {
		r.Missing[i].code(c)
	}
	r.MaybeCharged = r.MaybeCharged || errors.Is(r.Err, limiter.ErrMaybeCharged) || errors.Is(r.Err, policy.ErrMaybeApplied)
	c.failure(&r.Err, &r.MaybeCharged)
	c.texts(&r.Token)
	number(c, &r.TTL)
	c.decision(&r.Decision)
	// The remaining fields are left out from the end while they are empty.
	writesCacheFor := !c.reading && r.Decision.CacheFor != 0
	writesCause := writesCacheFor || (!c.reading && r.Decision.Cause != 0)
	writesSpills := writesCause || (!c.reading && slices.ContainsFunc(r.Decision.Limits, isPooled))
	writesCharged := writesSpills || r.Charged != ""
	writesBilling := writesCharged || (!c.reading && hasBilling(&r.Decision))
	if len(c.in.Rest) > 0 || writesBilling {
		c.billing(&r.Decision)
	}
	if len(c.in.Rest) > 0 || writesCharged {
		c.texts(&r.Charged)
	}
	if len(c.in.Rest) > 0 || writesSpills {
		c.spills(&r.Decision)
	}
	if len(c.in.Rest) > 0 || writesCause {
		number(c, &r.Decision.Cause)
	}
	if len(c.in.Rest) > 0 || writesCacheFor {
		number(c, &r.Decision.CacheFor)
	}
}

func isPooled(l policy.LimitResult) bool { return l.Details != nil && l.Details.Pooled }

// spills codes the details of limits that spill.
func (c *coder) spills(d *policy.Decision) {
	for i := range d.Limits {
		if details := d.Limits[i].Details; details != nil {
			c.int(&details.Spare)
			c.flags(&details.Pooled)
		}
	}
}

func (c *coder) failure(err *error, maybeCharged *bool) {
	failed := *err != nil
	lapsed := errors.Is(*err, policy.ErrLapsed)
	input, invalid := errors.AsType[*policy.InputError](*err)
	overloaded := errors.Is(*err, policy.ErrOverloaded)
	c.flags(&failed, &lapsed, &invalid, maybeCharged, &overloaded)
	switch {
	case invalid:
		if c.reading {
			input = new(policy.InputError)
			*err = input
		}
		c.texts(&input.Field, &input.Detail, &input.Other)
		c.flags(&input.Unknown, &input.Expired, &input.Token, &input.MissingKey, &input.Unreadable)
	case lapsed && c.reading:
		*err = policy.ErrLapsed
	case lapsed || !failed:
	case c.reading:
		var text string
		c.texts(&text)
		*err = nodeError{text: text, maybeApplied: *maybeCharged, overloaded: overloaded}
	default:
		c.texts(new((*err).Error()))
	}
}

// nodeError is the text of a node's error, with the errors that it matches.
type nodeError struct {
	text                     string
	maybeApplied, overloaded bool
}

func (e nodeError) Error() string { return e.text }

func (e nodeError) Is(target error) bool {
	return (e.maybeApplied && target == policy.ErrMaybeApplied) || (e.overloaded && target == policy.ErrOverloaded)
}

// maxLimits bounds the limits of a decision.
const maxLimits = 1 << 20

func (c *coder) decision(d *policy.Decision) {
	c.result(&d.Result)
	c.texts(&d.Policy, &d.Receipt)
	c.int(&d.Cost)
	c.flags(&d.Shadow)
	number(c, &d.OnUnreachable)
	number(c, &d.DenyStatus)
	if c.reading && d.DenyStatus != 0 && (d.DenyStatus < 400 || d.DenyStatus > 599) {
		c.in.Fail() // net/http panics on some statuses
	}
	for i := range list(c, &d.Limits, maxLimits) {
		l := &d.Limits[i]
		c.calendar(l) // first, because reading it overwrites l
		c.result(&l.Result)
		c.texts(&l.Name)
		c.int(&l.Capacity)
		number(c, &l.Window)
		number(c, &l.Algorithm)
		number(c, &l.Unit)
		c.flags(&l.Shadow)
	}
}

func (c *coder) result(r *limiter.Result) {
	c.flags(&r.Allowed, &r.Contended, &r.Cooling, &r.Repeated)
	number(c, &r.Source)
	c.int(&r.Limit)
	c.int(&r.Remaining)
	for _, d := range [...]*time.Duration{&r.RetryAfter, &r.NextUnit, &r.ResetAfter, &r.Delay} {
		number(c, d)
	}
}

// hasBilling reports whether d has any of the fields that billing codes.
func hasBilling(d *policy.Decision) bool {
	for i := range d.Limits {
		if l := &d.Limits[i]; l.Soft || l.Lifetime || l.Excess != 0 || l.Details != nil {
			return true
		}
	}
	return false
}

// billing codes the excess, the thresholds and the details of d and its limits.
func (c *coder) billing(d *policy.Decision) {
	c.int(&d.Excess)
	number(c, &d.Crossed)
	for i := range d.Limits {
		l := &d.Limits[i]
		c.int(&l.Excess)
		number(c, &l.Crossed)
		c.flags(&l.Soft, &l.Lifetime)
		if optional(c, &l.Details) {
			c.texts(&l.Details.UnitName)
			c.int((*int64)(&l.Details.Charged))
			for j := range list(c, &l.Details.Thresholds, maxItems) {
				number(c, &l.Details.Thresholds[j])
			}
		}
	}
}
