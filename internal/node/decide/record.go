package decide

import (
	"slices"

	"github.com/murmurate/murmurate/internal/monitor/topkeys"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

// CheckObserver is an optional interface of an Observer, for package server.
//
// It hears of each check once, at the node that received it, however many policies applied.
// It does not hear of peeks, resets, invalid requests, cancelled checks, or the denied
// attempts of a caller that waits and retries.
type CheckObserver interface {
	// CheckOutcome receives "allowed", "denied", "shadow_denied" or "error".
	CheckOutcome(outcome string)
}

// KeyObserver is an optional interface of an Observer, for package server. It hears of the
// same checks as a [CheckObserver], once for each policy that has a key for the request.
type KeyObserver interface {
	// RecordKey must copy c.Key and c.InlineName to keep them.
	RecordKey(c topkeys.Check)
}

// recorders are the optional interfaces that the Observer has.
type recorders struct {
	checks CheckObserver
	keys   KeyObserver
}

// recordersOf returns nil if o has neither interface.
func recordersOf(o Observer) *recorders {
	var r recorders
	r.checks, _ = o.(CheckObserver)
	r.keys, _ = o.(KeyObserver)
	if r.checks == nil && r.keys == nil {
		return nil
	}
	return &r
}

// recorded reports whether d ends a check.
func recorded(what *asking, r *policy.Request, d *policy.Decision) bool {
	return isCheck(r) && what.op != limiter.Reset && (d.Allowed || !what.patient)
}

// record reports a check that one policy applied to. counted is false if s made no call.
func (e *Engine) record(r *policy.Request, s *scratch, d *policy.Decision, counted bool) {
	if !recorded(&s.what, r, d) || counted && s.cancelled {
		return
	}
	if e.recorders.checks != nil {
		e.recorders.checks.CheckOutcome(outcome(d))
	}
	a := &s.applied[0]
	if !counted {
		s = nil
	}
	e.recordKey(r, a, d, s)
}

// recordJoint reports a check that several policies applied to, or none. d is its decision.
func (e *Engine) recordJoint(r *policy.Request, applied []policy.Applied, j *Joint, d *policy.Decision) {
	if !recorded(&j.what, r, d) || slices.ContainsFunc(j.parts, func(s *scratch) bool { return s.cancelled }) {
		return
	}
	if e.recorders.checks != nil {
		e.recorders.checks.CheckOutcome(outcome(d))
	}
	for i := range applied {
		e.recordKey(r, &applied[i], &j.decisions[i], j.partOf(i))
	}
}

// recordKey reports one policy's decision. s holds its call, and is nil if it made none.
func (e *Engine) recordKey(r *policy.Request, a *policy.Applied, d *policy.Decision, s *scratch) {
	if e.recorders.keys == nil || a.Exempt {
		return
	}
	c := topkeys.Check{Policy: a.Plan.Namespace(), Key: a.Key}
	if s != nil {
		c.Fingerprint = s.fingerprint
	} else {
		c.Fingerprint = e.subject(a, false)
	}
	if i := denyingLimit(d); i >= 0 {
		c.Denied, c.Shadow = true, d.Shadow
		if !a.Blocked {
			c.Limit = a.Plan.Policy().Limits[i].Name
		}
	}
	if r.Limit != nil {
		c.Policy, c.InlineName = policy.InlineName, c.Policy
		if c.Denied {
			c.Limit = policy.InlineName // its own name may point into the caller's buffer
		}
	}
	e.recorders.keys.RecordKey(c)
}

// denyingLimit returns the index of the limit that denies for longest, or -1. A limit that
// could not be decided has not denied.
func denyingLimit(d *policy.Decision) int {
	found := -1
	for i := range d.Limits {
		l := &d.Limits[i]
		if !l.Allowed && l.Source != limiter.SourceFailClosed && (found < 0 || policy.Closer(&l.Result, &d.Limits[found].Result)) {
			found = i
		}
	}
	return found
}
