package node

import (
	"context"
)

type memoryQuotasKey struct{}

// WithQuotasInMemory returns a context for a node that applies [policy.Set.WithQuotasInMemory] to all its
// policies. Package testcluster uses it for nodes without a disk, so that they can run an application's policies.
func WithQuotasInMemory(ctx context.Context) context.Context {
	return context.WithValue(ctx, memoryQuotasKey{}, true)
}

// keepsQuotasInMemory reports whether ctx comes from [WithQuotasInMemory].
func keepsQuotasInMemory(ctx context.Context) bool { return ctx.Value(memoryQuotasKey{}) != nil }
