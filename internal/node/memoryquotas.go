package node

import (
	"context"

	"github.com/murmurate/murmurate/policy"
)

type memoryQuotasKey struct{}

// WithQuotasInMemory returns a context for a node that applies [policy.Set.WithQuotasInMemory] to all its
// policies. Package testcluster uses it for nodes without a disk, so that they can run an application's policies.
func WithQuotasInMemory(ctx context.Context) context.Context {
	return context.WithValue(ctx, memoryQuotasKey{}, true)
}

// adoptQuotaDefault makes o follow [WithQuotasInMemory]. o must have policies.
func (o *Options) adoptQuotaDefault(ctx context.Context) {
	o.quotasInMemory = ctx.Value(memoryQuotasKey{}) != nil
	o.Policies = o.withQuotaDefault(o.Policies)
}

// withQuotaDefault returns set as the node applies it.
func (o *Options) withQuotaDefault(set *policy.Set) *policy.Set {
	if o.quotasInMemory {
		return set.WithQuotasInMemory()
	}
	return set
}
