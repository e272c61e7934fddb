package budget

import (
	"math"
	"sync"
	"time"
)

const (
	// candidates is how many holds are compared for one eviction.
	candidates = 256
	// servedDiscount divides the idle time of a connection that has been answered before, so that
	// a flood of connections replaces its own before those of working clients.
	servedDiscount = 64
	// A client may take this long over a transfer, or over the first request of a connection,
	// before it is evicted for one that can wait.
	transferGrace   = 500 * time.Millisecond
	connectionGrace = time.Second
)

// pool is a part of the budget that makes room by eviction.
type pool struct {
	budget *Budget
	name   string
	// limit bounds what Take gives out. Memory that cannot wait may exceed it by a quarter, and so
	// may memory that has been evicted and is not yet free.
	limit int64
	grace time.Duration

	mu      sync.Mutex
	holds   *evictionSet[*Hold] // those that have bytes
	bytes   [numStates]int64    // of the holds, by state
	line    line
	dropped uint64
}

func newPool(b *Budget, name string, limit int64, grace time.Duration) pool {
	return pool{budget: b, name: name, limit: limit, grace: grace, holds: newEvictionSet[*Hold](candidates)}
}

// live returns the bytes that are not about to be freed.
func (p *pool) live() int64 { return p.bytes[awaiting] + p.bytes[queued] + p.bytes[running] }

func (p *pool) ceiling() int64 { return p.limit + p.limit/4 }

func (p *pool) usage() Usage {
	p.mu.Lock()
	defer p.mu.Unlock()
	return Usage{p.name, p.live() + p.bytes[evicted], p.dropped}
}

// unlock is mu.Unlock, and logs if anything has been dropped since p.dropped was before.
func (p *pool) unlock(before uint64) {
	dropped := p.dropped > before
	p.mu.Unlock()
	if dropped {
		p.budget.warn(p)
	}
}

// add changes the bytes of h by n.
func (p *pool) add(h *Hold, n int64) {
	if n == 0 {
		return
	}
	if h.bytes == 0 {
		p.holds.Add(h)
		h.Progress()
	}
	p.bytes[h.state] += n
	h.bytes += n
	if h.bytes == 0 {
		p.holds.Remove(h)
	}
}

// move changes the state of h, unless it has been evicted.
func (p *pool) move(h *Hold, to state) bool {
	if h.state == evicted {
		return false
	}
	p.bytes[h.state] -= h.bytes
	p.bytes[to] += h.bytes
	h.state = to
	return true
}

func (p *pool) evict(h *Hold) {
	p.dropped++
	if h.state == awaiting {
		go h.interrupt()
	}
	p.move(h, evicted)
	p.line.remove(h, false)
	if p == &p.budget.transfers {
		p.budget.work.cancel(h)
	}
}

// shed evicts holds other than h, without regard to grace, until the pool is below its ceiling.
// It gives up if h is the one that should go.
func (p *pool) shed(h *Hold) bool {
	for p.live() > p.ceiling() {
		var victim *Hold
		switch {
		case h.bytes > p.ceiling():
		case p.bytes[queued] > p.ceiling()/2:
			victim = p.largestQueued()
		default:
			victim = p.stalest(0)
		}
		if victim == nil || victim == h {
			p.dropped++
			return false
		}
		p.evict(victim)
	}
	return true
}

func (p *pool) largestQueued() *Hold {
	largest, _ := p.holds.Victim(func(h *Hold, _ time.Duration) (float64, bool) {
		return float64(h.bytes), h.state == queued
	})
	return largest
}

// stalest returns the hold that should go first of those that await their clients, or nil. One that
// has waited for less than spare is passed over, unless it is a connection that has been served.
//
// Time counts for more than size, so that many small stalled requests do not displace a large one
// that arrives promptly.
func (p *pool) stalest(spare time.Duration) *Hold {
	const passedOver = -1 // below every other rank
	var sampled, spared int64
	victim, highest := p.holds.Victim(func(h *Hold, idle time.Duration) (float64, bool) {
		if h.state != awaiting {
			return 0, false
		}
		sampled += h.bytes
		waited := max(idle, 0)
		rank := float64(waited) * math.Sqrt(float64(max(h.bytes, 0)))
		switch {
		case h.served.Load():
			rank /= servedDiscount
		case waited < spare:
			spared += h.bytes
			rank = passedOver
		}
		return rank, true
	})
	if victim == nil || highest == passedOver {
		return nil
	}
	if victim.served.Load() && spared > sampled/4 {
		return nil // this is a flood of new connections, which are about to run out of time
	}
	return victim
}
