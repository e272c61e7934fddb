package fallback

import (
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/murmurate/murmurate/cluster/internal/base"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/ring"
)

// shareRetry is the longest that a denial by a share tells to wait. The owner, or
// another in its place, may be back long before a share has room again.
const shareRetry = time.Minute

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
type Share struct {
	table *limiter.Table
	clock *base.Clock
	view  func() *base.View

	arrears *arrears
	// fraction is nil until a core divides the limits.
	fraction  atomic.Pointer[func(partition int) (Fraction, bool)]
	estimates estimates
	// bounded serializes the decisions that read two counters.
	bounded sync.Mutex
}

// NewShare spends from table, which must be another one than the Owner's.
func NewShare(table *limiter.Table, clock *base.Clock, view func() *base.View) *Share {
	return &Share{table: table, clock: clock, view: view, arrears: newArrears(clock)}
}

// Do decides call from the local share and fills results. A share starts
// full, and of a concurrency limit free. A denial tells the caller to wait for a minute
// at most. unsure says that the owner may have charged the call all the same.
//
// ErrNoOwner: this node does not know yet how many share the limit, so it has
// no share. [ErrConserved]: there is none of such a limit. Otherwise the error is
// the table's. Nothing is charged then.
func (s *Share) Do(call *limiter.Call, results []limiter.Result, unsure bool) error {
	f := s.fractionOf(call.Subject)
	switch {
	case f.N == 0:
		return base.ErrNoOwner
	case call.Conserve && call.Op != limiter.Settle:
		return ErrConserved
	}
	var asked unanswered
	if unsure {
		asked = unanswered{s.view().OwnerID(call.Subject), time.Now()}
	}
	if err := s.decide(call, results, f, s.estimates.of(call, s.clock.Now())); err != nil {
		return err
	}
	s.record(call, results, asked)
	return nil
}

// DoFrom is [Share.Spend] with this node's share of an available limit.
func (s *Share) DoFrom(call *limiter.Call, results, left []limiter.Result) error {
	return s.Spend(call, results, s.fractionOf(call.Subject), left)
}

// DivideBy has the share's size come from fraction, unless that reports false.
func (s *Share) DivideBy(fraction func(partition int) (Fraction, bool)) { s.fraction.Store(&fraction) }

func (s *Share) fractionOf(subject limiter.Subject) Fraction {
	if fraction := s.fraction.Load(); fraction != nil {
		if f, known := (*fraction)(ring.Partition(subject.Point())); known {
			return f
		}
	}
	return Fraction{1, shares(s.view())}
}

// ErrConserved means that all sides of a cut together must not exceed a limit, so
// that nobody spends a share of it by himself.
var ErrConserved = errors.New("the limit is not to be exceeded while the network is cut")

// record marks results as those of a share, and adds what call has charged to the
// pending usage.
func (s *Share) record(call *limiter.Call, results []limiter.Result, unsure unanswered) {
	markShare(results)
	s.arrears.owe(call, results, unsure)
}

func markShare(results []limiter.Result) {
	for i := range results {
		results[i].Source = limiter.SourceShare
	}
}

// doReduced has table decide local, which is call with reduced limits, and answers call.
func doReduced(table *limiter.Table, now limiter.Instant, call, local *limiter.Call, admits []bool, results []limiter.Result) error {
	if err := table.Do(now, local, results); err != nil {
		return err
	}
	for i := range results {
		r, whole := &results[i], call.Charges[i].Limit
		if !admits[i] && local.Op == limiter.Peek {
			*r = limiter.Result{RetryAfter: limiter.Never, NextUnit: whole.WindowEnd(now)}
		}
		if !r.Allowed && r.RetryAfter == limiter.Never && call.Charges[i].Cost <= whole.Capacity() {
			// Too much for the share, not for the limit: worth another try.
			r.RetryAfter = whole.WindowEnd(now)
		}
		r.RetryAfter = min(r.RetryAfter, shareRetry)
		r.Limit = whole.Count
	}
	return nil
}

// shareCall is call with every limit reduced to a fraction, and whether each
// reduced limit can admit anything. If one cannot, the call is a peek: nothing
// may be charged. What a lease has of the share stays its own, though, and what
// was charged is settled, however many divide the limit by now.
func shareCall(call *limiter.Call, f Fraction) (*limiter.Call, []bool) {
	local := new(limiter.Call)
	*local = *call
	local.Loan = limiter.Loan{} // a part lends nothing
	local.Charges = make([]limiter.Charge, len(call.Charges))
	admits := make([]bool, len(call.Charges))
	limits := make([]limiter.Limit, len(call.Charges))
	for i, c := range call.Charges {
		limits[i], admits[i] = c.Limit.Part(f.K, f.N)
		local.Charges[i] = c
		local.Charges[i].Limit = &limits[i]
		if !admits[i] && call.Op != limiter.Renew && call.Op != limiter.Release && call.Op != limiter.Settle {
			local.Op = limiter.Peek
		}
	}
	return local, admits
}

// shares is the number of nodes that a limit is divided among, 0 for an
// owner that knows no owner, not even itself.
func shares(v *base.View) int {
	owners := len(v.Ring.Members())
	if v.Role == base.RoleClient {
		return max(owners+v.Clients, 1)
	}
	return owners
}
