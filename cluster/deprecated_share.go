package cluster

import (
	"context"

	"github.com/murmurate/murmurate/internal/cluster/fallback"
	"github.com/murmurate/murmurate/internal/cluster/reconcile"
	"github.com/murmurate/murmurate/limiter"
)

// Share decides calls from this node's fraction of each limit while the owner is
// unreachable. The fraction is 1/n of the count and burst, rounded down, where n is the
// number of owners (on a client, of owners and clients). Together the owners' shares do
// not exceed the limit, except that each share of a leaky bucket serves one unit at a
// time (see [limiter.Limit.Share]). An owner that still runs across a network split
// admits the limit once more.
//
// A limit with a capacity of 10 or less is not divided, unless it is a durable, conserved or
// concurrency limit. Each node can then admit that whole capacity.
//
// A share that is too small for a call still admits it if the key has used none of the
// share and the whole limit could admit it. That adds at most one call per process, key
// and period. Durable and conserved limits have no such first call.
//
// Deprecated: Use murmurate.Start with the failure mode policy.Local, which is the default.
type Share fallback.Share

func (s *Share) impl() *fallback.Share { return (*fallback.Share)(s) }

// NewShare returns a Share that counts in table, which must not be the Owner's table.
//
// Deprecated: Use murmurate.Start with the failure mode policy.Local, which is the default.
func NewShare(table *limiter.Table, clock *Clock, view func() *View) *Share {
	clock.impl().Attach(table)
	return (*Share)(fallback.NewShare(table, clock.impl(), internalViews(view)))
}

// Do decides call from the share and fills results. A share starts unused. A denial's
// RetryAfter is at most a minute. unsure means that the owner may have charged the call too.
// What the share admits is later charged to the owner in either case. If the owner's late reply
// shows that it has charged the call, the [Router] refunds that charge.
//
// Do returns [ErrNoOwner] if this node does not yet know how many nodes share the limit,
// [ErrConserved] for a conserved limit, or else the table's error. It charges nothing then.
func (s *Share) Do(call *limiter.Call, results []limiter.Result, unsure bool) error {
	return s.impl().Do(call, results, unsure)
}

// Debts yields each partition with usage that is not yet reconciled, and whether any of
// that usage is of a conserved limit. Calls that spend the share, and sessions that receive
// a late reply, block until it returns. So yield must not use the Share or a Peer.
func (s *Share) Debts(yield func(partition int, conserve bool) bool) { s.impl().Pending(yield) }

// Pay reconciles pending usage until ctx ends: it charges what the share has admitted to
// the keys' owners, through r. A charge that gets no answer is sent again, and counts once.
func (s *Share) Pay(ctx context.Context, r *Router) {
	reconcile.Run(ctx, r.impl, s.impl())
}
