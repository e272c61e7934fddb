package wire

import "github.com/murmurate/murmurate/policy"

// AdjustmentCall returns the call that carries a to /v1/adjust, or its target to /v1/erase.
//
// The route says what is done, and checks the caller's access. There is no Op for either, so a batch
// of checks cannot ask for them: there this call would be a peek.
func AdjustmentCall(a *policy.Adjustment) Call {
	t := &a.Target
	call := Call{Op: Check, Request: policy.Request{Peek: true, Policy: t.Policy, Key: t.Key, Tier: t.Tier, Cost: a.Cost, ID: a.ID}}
	if a.Costs != nil {
		call.Request.Costs = &a.Costs
	}
	if t.Attributes != nil {
		call.Snapshot = Record(t.Attributes)
		call.Request.Attributes = call.Snapshot
	}
	return call
}

// Adjustment is the inverse of [AdjustmentCall]. The target's attributes are the call's snapshot.
func (call *Call) Adjustment() policy.Adjustment {
	r := &call.Request
	a := policy.Adjustment{
		Target: policy.Target{Policy: r.Policy, Key: r.Key, Attributes: r.Attributes, Tier: r.Tier},
		Cost:   r.Cost,
		ID:     r.ID,
	}
	if r.Costs != nil {
		a.Costs = *r.Costs
	}
	return a
}

// ReadAttributes reads each attribute that a node needs for a, so that a [Snapshot] records the
// value or finds it missing. The node's method reports any error later.
func ReadAttributes(set *policy.Set, a *policy.Adjustment) {
	_, _ = set.TargetKeys(&a.Target)
	_, _ = set.AdjustmentCosts(a, nil)
}
