package share

import (
	"slices"
	"sync"
	"time"

	"github.com/murmurate/murmurate/internal/base/boundedmap"
	"github.com/murmurate/murmurate/limiter"
)

const (
	// estimateTTL is how long an estimate is used. It only has to last until the
	// failure mode of its call has run.
	estimateTTL = 250 * time.Millisecond
	// maxEstimates bounds each of the two generations of estimates.
	maxEstimates = 4096
)

// estimates holds recent answers of replicas for keys whose owners did not answer.
type estimates struct {
	mu        sync.Mutex
	bySubject boundedmap.Map[limiter.Subject, estimate]
}

// estimate is what a replica has left of a key's limits. tags and left have an element for each limit.
type estimate struct {
	tags []uint64
	left []limiter.Result
	at   int64 // Instant.Mono
}

// Learn records a replica's answer to a peek, for the [Share.Do] that follows. The answer to an
// Update or Execute is in the call itself.
func (s *Share) Learn(call *limiter.Call, left []limiter.Result) {
	if call.Op == limiter.Update {
		s.learnCounter(call)
		return
	}
	if call.Op == limiter.Execute {
		s.learnValues(call)
		return
	}

	e := estimate{left: left, at: s.clock.Now().Mono}
	for _, c := range call.Charges {
		e.tags = append(e.tags, c.Tag)
	}

	known := &s.estimates
	known.mu.Lock()
	defer known.mu.Unlock()
	known.bySubject.Put(call.Subject, e, maxEstimates)
}

// lookup returns the estimate for call, or nil.
func (known *estimates) lookup(call *limiter.Call, now limiter.Instant) []limiter.Result {
	known.mu.Lock()
	defer known.mu.Unlock()
	e := known.bySubject.Get(call.Subject)

	sameLimits := slices.EqualFunc(e.tags, call.Charges, func(tag uint64, c limiter.Charge) bool { return tag == c.Tag })
	expired := now.Mono-e.at > int64(estimateTTL)
	if !sameLimits || expired {
		return nil
	}
	return e.left
}
