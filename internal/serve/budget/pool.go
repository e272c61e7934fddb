package budget

import (
	"math"
	"math/rand/v2"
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
	holds   []*Hold          // those that have bytes
	bytes   [numStates]int64 // of the holds, by state
	line    line
	dropped uint64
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
		h.index = len(p.holds)
		p.holds = append(p.holds, h)
		h.Progress()
	}
	p.bytes[h.state] += n
	h.bytes += n
	if h.bytes == 0 {
		last := len(p.holds) - 1
		p.holds[h.index] = p.holds[last]
		p.holds[h.index].index = h.index
		p.holds[last] = nil
		p.holds = p.holds[:last]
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

// sample calls visit for a bounded number of the holds in state s.
func (p *pool) sample(s state, visit func(*Hold)) {
	start := rand.IntN(len(p.holds) + 1) //nolint:gosec // not a secret
	for i, seen := 0, 0; i < len(p.holds) && seen < candidates; i++ {
		if h := p.holds[(start+i)%len(p.holds)]; h.state == s {
			seen++
			visit(h)
		}
	}
}

func (p *pool) largestQueued() (largest *Hold) {
	p.sample(queued, func(h *Hold) {
		if largest == nil || h.bytes > largest.bytes {
			largest = h
		}
	})
	return largest
}

// stalest returns the hold that should go first of those that await their clients, or nil. One that
// has waited for less than spare is passed over, unless it is a connection that has been served.
//
// Time counts for more than size, so that many small stalled requests do not displace a large one
// that arrives promptly.
func (p *pool) stalest(spare time.Duration) (victim *Hold) {
	now := p.budget.clock(time.Now())
	var highest float64
	var sampled, spared int64
	p.sample(awaiting, func(h *Hold) {
		waited := max(now-h.since.Load(), 0)
		served := h.served.Load()
		rank := float64(waited) * math.Sqrt(float64(max(h.bytes, 0)))
		if served {
			rank /= servedDiscount
		}
		sampled += h.bytes
		if !served && waited < int64(spare) {
			spared += h.bytes
		} else if rank >= highest {
			victim = h
			highest = rank
		}
	})
	if victim != nil && victim.served.Load() && spared > sampled/4 {
		return nil // this is a flood of new connections, which are about to run out of time
	}
	return victim
}
