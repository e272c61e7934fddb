package offline

import (
	"time"

	"github.com/murmurate/murmurate/internal/base/boundedmap"
	"github.com/murmurate/murmurate/limiter"
)

const (
	// maxHeard bounds each of the two generations of counts in memory.
	maxHeard = 1 << 14
	// lifetimeMemory is how long the count of a lifetime quota is kept after it was last heard.
	lifetimeMemory = int64(35 * 24 * time.Hour)
)

// knowledge is what the owners have last said about counters that are more than half spent. Any
// other counter has room for a whole share.
type knowledge struct {
	// stored has the counters whose share was renewed. They are on disk, because a node that forgot
	// one could admit another share of a spent limit in every outage.
	stored map[limiter.CounterID]count
	// recent has the others, as far as they fit.
	recent boundedmap.Map[limiter.CounterID, count]
}

// count is an owner's count, and when this node heard it.
type count struct {
	usage
	heardAt int64
	// group is not stored, so it is unknown after a restart.
	group uint32
}

func (c count) expired(now limiter.Instant) bool {
	return c.end <= now.Wall || (c.end == limiter.LifetimeEnd && now.Wall-c.heardAt > lifetimeMemory)
}

// usageOf returns the count that a result shows.
func usageOf(now limiter.Instant, l *limiter.Limit, r *limiter.Result) usage {
	rest := l.WindowEnd(now)
	if r.ResetAfter > 0 && l.Calendar != limiter.Lifetime {
		rest = min(rest, r.ResetAfter)
	}
	return usage{units: l.Count - r.Remaining + r.Excess, end: now.Wall + int64(rest)}
}

func (k *knowledge) find(now limiter.Instant, id limiter.CounterID) count {
	if c := k.stored[id]; !c.expired(now) {
		return c
	}
	if c := k.recent.Get(id); !c.expired(now) {
		return c
	}
	return count{}
}

// best returns the best estimate of the owner's count. copied is that of a copy, or nil.
func (k *knowledge) best(now limiter.Instant, id limiter.CounterID, copied *usage) usage {
	if copied == nil {
		return k.find(now, id).usage
	}

	// A copy gets each record before this node gets the answer, and also sees the resets and refunds
	// of other nodes. But it may not have caught up yet when usage is delivered after an outage.
	if c := k.stored[id]; !c.expired(now) && c.units > copied.units {
		return c.usage
	}
	return *copied
}

// Heard records an owner's answer to a call of this node, so that the share admits no more than is left.
func (m *Machine) Heard(now limiter.Instant, call *limiter.Call, results []limiter.Result) {
	askedAt := checkedAt(now, call)
	if call.Op == limiter.Settle {
		askedAt = now.Wall
	}
	for i, c := range call.Charges {
		// During a cooldown or another request's hold, less remains than the counter has left.
		if r := &results[i]; !r.Cooling && !r.Contended {
			m.hear(now, call.Subject, &c, r, askedAt, false)
		}
	}
}

// hear records the result of one charge. renews says that the share gets units back for it.
func (m *Machine) hear(now limiter.Instant, subject limiter.Subject, c *limiter.Charge, r *limiter.Result, askedAt int64, renews bool) {
	if !c.Limit.Durable || c.CooldownOnly {
		return
	}
	k := &m.known
	id := c.ID(subject)
	earlier := k.find(now, id)
	if earlier.end == 0 && r.Remaining >= c.Limit.Count-c.Limit.Count/2 {
		return
	}
	heard := count{usageOf(now, c.Limit, r), now.Wall, c.Group}
	if askedAt < earlier.heardAt && earlier.units > heard.units {
		heard.usage = earlier.usage // the calls overlapped, so either answer may be the newer
	}
	_, stored := k.stored[id]
	k.recent.Delete(id)
	switch {
	case heard.units <= c.Limit.Count/2:
		m.dropCount(id)
	case stored || (renews && !c.Limit.Soft):
		m.saveCount(id, heard)
	default:
		k.recent.Put(id, heard, maxHeard)
	}
}
