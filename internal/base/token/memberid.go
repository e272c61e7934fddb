package token

import "context"

type memberKey struct{}

// WithMemberID returns a context that sets the ID of a node that is started with it and
// has none on its disk. The ID also seeds the node's jitter.
// Package testcluster uses it to make runs repeatable.
func WithMemberID(ctx context.Context, id uint64) context.Context {
	return context.WithValue(ctx, memberKey{}, id)
}

// MemberID returns the ID that [WithMemberID] has set, or 0.
func MemberID(ctx context.Context) uint64 {
	id, _ := ctx.Value(memberKey{}).(uint64)
	return id
}
