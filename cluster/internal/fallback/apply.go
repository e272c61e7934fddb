package fallback

import (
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
	if !p.onlyAvailable(subject) {
		return
	}
	calls, timedOut := p.take(subject)
	for i := range calls {
		if call := &calls[i]; table.Do(now, call, make([]limiter.Result, len(call.Charges))) != nil {
			p.restore(call, timedOut) // the counters have just been handed off
		}
	}
}
