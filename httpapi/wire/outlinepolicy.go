package wire

import (
	"cmp"

	"github.com/murmurate/murmurate/policy"
)

// outlinePolicy is a policy as a client reads it from an outline. [EncodeOutline] writes only Policy.
// A node of release 0.7 writes a simplified policy there, and what that lacks in the other fields.
type outlinePolicy struct {
	policy.Policy
	// Exact, Full and Trimmed are increasingly complete forms of the policy. Each is left out if it
	// equals the one before.
	Exact, Full, Trimmed *policy.Policy
	// Share is set if the failure mode is Share. The forms then have Local.
	Share bool
	// Cycles are the anchors that are billing cycles. The forms do not have them.
	Cycles []policy.AnchorFrom
}

// exact returns the policy that the node has.
func (p *outlinePolicy) exact() policy.Policy {
	exact := *cmp.Or(p.Trimmed, p.Full, p.Exact, &p.Policy)
	exact.Anchors = append(exact.Anchors, p.Cycles...)
	if p.Share {
		exact.OnUnreachable = policy.Share
	}
	return exact
}
