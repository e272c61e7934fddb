package middleware

import (
	"context"
	"fmt"

	"github.com/murmurate/murmurate/httpapi/routescope"
	"github.com/murmurate/murmurate/policy"
)

// decisionKey is the key of a context's decision.
type decisionKey struct{}

// DecisionFrom returns the decision that a [Limiter] has stored in a request's context, if any.
func DecisionFrom(ctx context.Context) (d policy.Decision, ok bool) {
	if stored, ok := ctx.Value(decisionKey{}).(*policy.Decision); ok {
		return *stored, true
	}
	return policy.Decision{}, false
}

// decisionContext is context.WithValue for a decision, without an allocation of its own.
type decisionContext struct {
	context.Context
	decision policy.Decision
	state    *requestState
}

func (c *decisionContext) Value(key any) any {
	if key == (decisionKey{}) {
		return &c.decision
	}
	if key == (stateKey{}) {
		return c.state
	}
	if key == (routescope.PassedKey{}) && !c.state.passed.IsZero() {
		return &c.state.passed
	}
	return c.Context.Value(key)
}

// String keeps the decision, which may hold a receipt, out of a printed context.
func (c *decisionContext) String() string {
	return fmt.Sprint(context.WithValue(c.Context, decisionKey{}, &c.decision))
}
