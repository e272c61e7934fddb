package overload

import "context"

// PriorityKey is a context key. Its value is the caller's [Priority].
type PriorityKey struct{}

// WithPriority returns a context whose checks have priority p.
func WithPriority(ctx context.Context, p Priority) context.Context {
	return context.WithValue(ctx, PriorityKey{}, p)
}

// PriorityOf returns the priority in ctx, which is Exact by default.
func PriorityOf(ctx context.Context) Priority {
	p, _ := ctx.Value(PriorityKey{}).(Priority)
	return p
}
