package wire

import "github.com/murmurate/murmurate/policy"

// ResetCall returns the call that carries a key and the limits of p to /v1/reset. p must have a limit.
func ResetCall(p *policy.Inline, key string) Call {
	r := policy.Request{Key: key, Limit: &p.Limits[0], Isolated: true}
	if len(p.Limits) > 1 {
		r.MoreLimits = new(p.Limits[1:])
	}
	return Call{Op: Check, Request: r}
}

// Inline returns the policy that was given to [ResetCall], or nil if the call has no limit.
func (call *Call) Inline() *policy.Inline {
	r := &call.Request
	if r.Limit == nil {
		return nil
	}
	p := &policy.Inline{Name: policy.InlinePrefix + r.Limit.Name}
	p.Limits = append(p.Limits, *r.Limit)
	if r.MoreLimits != nil {
		p.Limits = append(p.Limits, *r.MoreLimits...)
	}
	return p
}
