package fallback

import (
	"github.com/murmurate/murmurate/internal/randid"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/ring"
)

// Apply charges the pending usage of a key whose counters are in table, so that the next
// check sees it. Usage of conserved limits is left to [Share.Reconcile]: the owner has
// reserved room for it, and its replicas must confirm it.
func (s *Share) Apply(now limiter.Instant, subject limiter.Subject, table *limiter.Table) {
	p := s.pending
	if p.numKeys.Load() == 0 && !p.applying.Load() {
		return
	}
	if !table.Has(ring.Partition(subject.Point())) {
		return
	}
	p.applyMu.Lock()
	defer p.applyMu.Unlock()
	p.applying.Store(true)
	defer p.applying.Store(false)
	if p.applyCounter(now, subject, table) || !p.onlyAvailable(subject) {
		return
	}
	calls, timedOut := p.take(subject)
	for _, u := range calls {
		u.Hold = randid.New[limiter.HoldID]()
		if table.Do(now, &u.Call, make([]limiter.Result, len(u.Charges))) != nil {
			p.restore(&u.Call, timedOut) // the counters have just been handed off
		}
	}
	p.done(calls...)
}
