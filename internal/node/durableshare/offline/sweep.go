package offline

import (
	"container/list"
	"slices"
	"time"

	"github.com/murmurate/murmurate/internal/timing"
	"github.com/murmurate/murmurate/limiter"
)

// sweepInterval is the least time between two searches for expired records.
const sweepInterval = int64(time.Minute)

// expired reports whether e can no longer affect a count.
func (e *entry) expired(now limiter.Instant) bool {
	age := now.Wall - e.at
	switch {
	case e.delivered:
		return age >= repeatWindow
	case e.call.Op == limiter.Refund:
		return age >= voidLife
	default:
		// After its period, a check still tells the owner that a later attempt is a repeat.
		return !slices.ContainsFunc(e.usage, func(u usage) bool { return u.end > now.Wall-max(repeatWindow, e.listedFor()) })
	}
}

// sweep removes the expired records, if it is time to.
func (m *Machine) sweep(now limiter.Instant) {
	if now.Mono < m.sweepAt {
		return
	}
	m.sweepAt = now.Mono + sweepInterval
	for id, c := range m.known.stored {
		if c.expired(now) {
			m.dropCount(id)
		}
	}
	queues := []*list.List{&m.delivered}
	for _, box := range m.outboxes {
		if box != nil {
			queues = append(queues, &box.voids, &box.settlements, &box.checks, &box.numbered)
		}
	}
	for _, queue := range queues {
		for _, e := range front(queue, queue.Len()) {
			if e.expired(now) {
				m.remove(e)
			}
		}
	}
}

// MaxLateness is how long after the end of its period a call is still sent at most.
const MaxLateness = timing.ShareLife

// listedFor returns about how long after their end the owner keeps the periods of e.
func (e *entry) listedFor() int64 {
	stamp := e.call.Stamp
	if stamp == nil || stamp.Scope.Policy == 0 {
		return 0
	}
	longest := stamp.Keep
	for _, c := range e.call.Charges {
		longest = max(longest, 2*int64(c.Limit.Period)) // a calendar period can be longer than its Period
	}
	return min(longest, int64(MaxLateness))
}
