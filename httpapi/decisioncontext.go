package httpapi

import (
	"context"
	"fmt"

	"github.com/murmurate/murmurate/policy"
)

// decisionKey is the key of a context's decision.
type decisionKey struct{}

// DecisionFrom returns what the [Middleware] decided about the request of
// ctx. If several policies applied, or several middlewares, it is their
// decisions in one; see [policy.Combine]. ok is false if none decided. The
// decision is for reading only.
func DecisionFrom(ctx context.Context) (d policy.Decision, ok bool) {
	if stored, ok := ctx.Value(decisionKey{}).(*policy.Decision); ok {
		return *stored, true
	}
	return policy.Decision{}, false
}

// decisionContext is context.WithValue for a decision, in one allocation instead of two.
type decisionContext struct {
	context.Context
	decision policy.Decision
}

func (c *decisionContext) Value(key any) any {
	if key == (decisionKey{}) {
		return &c.decision
	}
	return c.Context.Value(key)
}

// String keeps the decision, which may hold a receipt, out of a printed context.
func (c *decisionContext) String() string {
	return fmt.Sprint(context.WithValue(c.Context, decisionKey{}, &c.decision))
}
