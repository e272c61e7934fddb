package middleware

import (
	"net/http"
	"reflect"
	"slices"

	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

// stateKey is the context key of the requestState of the innermost middleware.
type stateKey struct{}

// enclosingCharges returns what enclosing middleware of the same node has charged r.
//
// A batch handler may pass many requests through a router under its own context. Each of those
// must pay, so the charges are handed on only once, and only to a request with the same target.
func (m *Limiter) enclosingCharges(r *http.Request) []policy.ChargedCounter {
	ctx := r.Context()
	for {
		outer, nested := ctx.Value(stateKey{}).(*requestState)
		if !nested || outer.request.RequestURI != r.RequestURI {
			return nil
		}
		if sameNode(outer.middleware.Node, m.Node) {
			if outer.handedOn.Swap(true) {
				return nil
			}
			return outer.charged.All()
		}
		ctx = outer.attributes.Request.Context()
	}
}

// sameNode is a == b, but does not panic for a type that cannot be compared.
func sameNode(a, b Checker) bool { return reflect.ValueOf(a).Comparable() && a == b }

// mayHoldSlots reports whether enclosing middleware has applied every policy in which check
// needs a slot.
func (m *Limiter) mayHoldSlots(check *policy.Request) bool {
	record := policy.ChargeRecordOf(check.Attributes)
	if !record.IsNested() {
		return false
	}
	others := slices.DeleteFunc(policy.MatchAhead(nil, m.policies(), check), func(a policy.Applied) bool {
		return record.HasPolicy(a.Plan.Namespace())
	})
	return !policy.TakesSlots(others)
}

// combineNested combines the decisions of two nested middlewares. Either may have had no limit
// to apply.
func combineNested(outer, inner *policy.Decision) policy.Decision {
	switch {
	case inner.Source == limiter.SourceNone:
		return *outer
	case outer.Source == limiter.SourceNone:
		return *inner
	}
	return policy.Combine(*outer, *inner)
}
