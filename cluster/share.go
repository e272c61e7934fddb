package cluster

import (
	"context"

	"github.com/murmurate/murmurate/cluster/internal/fallback"
	"github.com/murmurate/murmurate/limiter"
)

// ErrConserved means that all sides of a cut together must not exceed a limit, so
// that nobody spends a share of it by himself.
var ErrConserved = fallback.ErrConserved

// Share decides calls from this node's own part of each limit while the
// owner is out of reach: 1/n of count and burst, rounded down, where n is
// the number of owners (for a client: of owners and clients). The owners'
// shares together do not exceed the limit, except that each share of a leaky
// bucket serves one unit at a time (see limiter.Limit.Share). The owner, if it
// lives on the other side of a cut, admits the limit once more.
//
// A share that is too small for a call admits it all the same if the key has used
// none of the share and the whole limit could admit it. That adds at most one call
// per process, key and period. Durable and conserved limits have no such first call.
type Share fallback.Share

func (s *Share) impl() *fallback.Share { return (*fallback.Share)(s) }

// NewShare spends from table, which must be another one than the Owner's.
func NewShare(table *limiter.Table, clock *Clock, view func() *View) *Share {
	return (*Share)(fallback.NewShare(table, clock.impl(), internalViews(view)))
}

// Do decides call from the local share and fills results. A share starts
// full, and of a concurrency limit free. A denial tells the caller to wait for a minute
// at most. unsure says that the owner may have charged the call all the same.
//
// ErrNoOwner: this node does not know yet how many share the limit, so it has
// no share. [ErrConserved]: there is none of such a limit. Otherwise the error is
// the table's. Nothing is charged then.
func (s *Share) Do(call *limiter.Call, results []limiter.Result, unsure bool) error {
	return s.impl().Do(call, results, unsure)
}

// Debts yields the partitions of which this node has spent something that it has not
// yet paid, and whether that may be of a limit that all sides together must not exceed. Nothing
// can be spent meanwhile.
func (s *Share) Debts(yield func(partition int, conserve bool) bool) { s.impl().Pending(yield) }

// Pay charges what this node has spent as shares to whoever counts the keys, until
// ctx ends.
func (s *Share) Pay(ctx context.Context, r *Router) {
	s.impl().Reconcile(ctx, r.impl)
}
