package randid

import "context"

type memberKey struct{}

// WithMember returns a context that sets the ID of a node that is started with it and
// has none on its disk. Package testcluster uses it to make runs repeatable.
func WithMember(ctx context.Context, id uint64) context.Context {
	return context.WithValue(ctx, memberKey{}, id)
}

// Member returns the ID that [WithMember] has set, or 0.
func Member(ctx context.Context) uint64 {
	id, _ := ctx.Value(memberKey{}).(uint64)
	return id
}
