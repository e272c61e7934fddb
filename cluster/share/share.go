package share

import (
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/internal/base/token"
	"github.com/murmurate/murmurate/internal/timing"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/ring"
)

// Share decides calls from this node's fraction of each limit while the owner is
// unreachable. The fraction is 1/n of the count and burst, rounded down, where n is the
// number of owners (on a client, of owners and clients). Together the owners' shares do
// not exceed the limit, except that each share of a leaky bucket serves one unit at a
// time (see [limiter.Limit.Share]). An owner that still runs across a network split
// admits the limit once more.
//
// A share that is too small for a call still admits it if the key has used none of the
// share and the whole limit could admit it. That adds at most one call per process, key
// and period. A limit of up to 10 is not divided at all. Neither exception
// applies to durable and conserved limits.
type Share struct {
	table *limiter.Table
	clock Clock
	view  func() *cluster.View

	pending *pendingUsage
	outbox  outbox
	// core is nil until Follow is called.
	core      atomic.Pointer[Core]
	estimates estimates
	denials   denials
	copies    valueCopies
	// decideMu serializes the decisions that must also stay within a replica's answer.
	decideMu sync.Mutex
	// inUseUntil is the Instant.Mono until which Status reports the share as in use.
	inUseUntil atomic.Int64
}

// Clock is a node's [cluster.Clock], or that of a simulator.
type Clock interface {
	Now() limiter.Instant
}

// NewShare returns a Share that counts in table, which must not be the Owner's table.
func NewShare(table *limiter.Table, clock Clock, view func() *cluster.View) *Share {
	s := &Share{table: table, clock: clock, view: view, pending: newPendingUsage(clock)}
	s.outbox.numbers = Numbers{Sender: token.RandomID[limiter.HoldID]().Hi}
	return s
}

// Do decides call from the share and fills results. It admits no more than the key is known to have
// left; see [Share.Learn] and [Share.Heard]. A denial's RetryAfter is at most a minute.
//
// unsure means that the owner may have charged the call too.
// What the share admits is charged to the owner either way; see [Share.Undo].
//
// Do returns [cluster.ErrNoOwner] if this node does not yet know how many nodes share the limit,
// [ErrConserved] for a conserved limit, or else the table's error. It charges nothing then.
func (s *Share) Do(call *limiter.Call, results []limiter.Result, unsure bool) error {
	f := s.fractionOf(call.Subject)
	switch {
	case call.Op == limiter.Update:
		s.update(call, results, unsure)
		return nil
	case call.Op == limiter.Execute:
		return s.execute(call, results)
	case f.N == 0:
		return cluster.ErrNoOwner
	case call.Conserve && call.Op != limiter.Settle && slices.ContainsFunc(call.Charges, needsRoom):
		// A settlement or a soft limit is never denied, so a share admits no more than the owner would.
		// Any other call could exceed the limit.
		return ErrConserved
	}

	left := s.estimates.lookup(call, s.clock.Now())
	if err := s.decide(call, results, f, left); err != nil {
		return err
	}
	s.record(call, results, false)
	return nil
}

// DoFrom is [Share.Spend] with this node's share of an available limit.
func (s *Share) DoFrom(call *limiter.Call, results, left []limiter.Result) error {
	return s.Spend(call, results, s.fractionOf(call.Subject), left)
}

// Paused returns the time left in a pause that the share has accepted for subject, or 0.
func (s *Share) Paused(subject limiter.Subject) time.Duration {
	return s.table.Paused(s.clock.Now(), subject)
}

// Core is what the ownership core tells a Share about a partition.
type Core interface {
	// Fraction returns the size of the share. If it reports false, the size follows from
	// the view.
	Fraction(partition int) (Fraction, bool)
	// Unmerged reports whether this node has counters that the owner has yet to merge.
	Unmerged(partition int) bool
}

// Follow makes the Share consult core.
func (s *Share) Follow(core Core) { s.core.Store(&core) }

func (s *Share) fractionOf(subject limiter.Subject) Fraction {
	if core := s.core.Load(); core != nil {
		if f, known := (*core).Fraction(ring.Partition(subject.Point())); known {
			return f
		}
	}
	return Fraction{K: 1, N: s.view().Shares()}
}

// ErrConserved is returned by [Share.Do] for a conserved limit. Such a limit must hold
// across a network split, so a node cannot spend a share of it on its own.
var ErrConserved = errors.New("a conserved limit cannot be decided without its counter")

// record marks results as those of a share, and adds what call has charged to the
// pending usage.
func (s *Share) record(call *limiter.Call, results []limiter.Result, withSlots bool) {
	markShare(results)
	s.noteUse(call.Op)
	s.pending.record(call, results, withSlots)
}

func markShare(results []limiter.Result) {
	for i := range results {
		results[i].Source = limiter.SourceShare
	}
}

// doReduced has table decide local, which is call with reduced limits, and rewrites the
// results in terms of call's limits.
func doReduced(table *limiter.Table, now limiter.Instant, call, local *limiter.Call, admits []bool, results []limiter.Result) error {
	if err := table.Do(now, local, results); err != nil {
		return err
	}
	for i := range results {
		r := &results[i]
		whole := call.Charges[i].Limit
		if !admits[i] && local.Op == limiter.Peek {
			// This share is empty, so it denies whatever the table has answered.
			*r = limiter.Result{RetryAfter: limiter.Never, NextUnit: whole.WindowEnd(now)}
		}
		if !r.Allowed && r.RetryAfter == limiter.Never && call.Charges[i].Cost <= whole.Capacity() {
			// The cost exceeds the share but not the limit, so a retry can succeed.
			r.RetryAfter = whole.WindowEnd(now)
		}
		r.RetryAfter = min(r.RetryAfter, timing.MaxShareRetry)

		r.Limit = whole.Count
		if r.Excess > 0 {
			// The table has reported the usage beyond the fraction, not beyond the whole limit.
			used := local.Charges[i].Limit.Count + r.Excess
			r.Excess = max(used-whole.Count, 0)
		}
	}
	return nil
}

// reduceCall returns call with every limit reduced to a fraction, and whether each reduced
// limit can admit anything. If one cannot, the call becomes a peek and charges nothing, but see
// [worksOnEmptyShare].
func reduceCall(call *limiter.Call, f Fraction) (*limiter.Call, []bool) {
	local := new(limiter.Call)
	*local = *call
	local.Loan = limiter.Loan{} // a share makes no loans
	local.Reserve = false       // nor reservations
	local.Quiet = true          // thresholds are those of the whole limit
	local.Charges = make([]limiter.Charge, len(call.Charges))

	admits := make([]bool, len(call.Charges))
	limits := make([]limiter.Limit, len(call.Charges))
	ordinary := !call.Conserve && !cluster.Durable(call)
	for i, c := range call.Charges {
		limits[i], admits[i] = c.Limit.Part(f.K, f.N)
		if ordinary && isSmall(c.Limit) {
			limits[i] = undivided(c.Limit, &limits[i])
			admits[i] = true
		}
		admits[i] = admits[i] || c.CooldownOnly

		local.Charges[i] = c
		local.Charges[i].Limit = &limits[i]
		if !admits[i] && !worksOnEmptyShare(call.Op) {
			local.Op = limiter.Peek
		}
	}
	return local, admits
}

// worksOnEmptyShare reports whether op is applied even to a share that can admit nothing. Renew,
// Release and Settle concern earlier charges, which stay valid if the fraction has shrunk since.
// Pause charges nothing.
func worksOnEmptyShare(op limiter.Op) bool {
	return op == limiter.Renew || op == limiter.Release || op == limiter.Settle || op == limiter.Pause
}

// smallLimit is the largest limit that is not divided. The ownership protocol assumes the same.
const smallLimit = 10

// isSmall reports whether l admits so little at once that a part of it would deny light users.
// Slots are always divided, because nodes do not pool them.
func isSmall(l *limiter.Limit) bool {
	capacity := l.Capacity()
	return capacity > 0 && capacity <= smallLimit && l.Algorithm != limiter.Concurrency
}

// undivided returns a small limit with its whole capacity. A bucket with a high rate still refills
// at the rate of part, so that the excess over time stays bounded.
func undivided(whole, part *limiter.Limit) limiter.Limit {
	l := *whole
	if whole.Count > smallLimit {
		l.Count = max(part.Count, 1)
		l.Period = part.Period
	}
	return l
}
