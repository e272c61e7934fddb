package httpapi

import (
	"context"

	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

// InlinePolicies returns a policy with every field.
func (*fakeNode) InlinePolicies(context.Context) []policy.Inline {
	limits := []limiter.Limit{limiter.PerMinute(10), limiter.PerHour(100)}
	return []policy.Inline{{Name: "inline:login", Limits: limits, KeySource: "header:x-user"}}
}
