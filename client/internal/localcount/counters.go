package localcount

import (
	"crypto/rand"
	"hash/maphash"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

const (
	// partitions bounds the table's shards, each of which takes memory even if it is empty.
	partitions = 64
	// One call in callsPerSweep looks for expired counters in sweepSlots slots, so no goroutine has to.
	callsPerSweep = 256
	sweepSlots    = 1024
)

// Counters holds the counters of one client. It is safe for concurrent use.
type Counters struct {
	table   atomic.Pointer[limiter.Table] // Reset replaces it
	maxKeys int
	started time.Time
	seeds   [2]maphash.Seed
	calls   atomic.Uint32
	// prefix begins every receipt and lease token. Those of a node have no dot.
	prefix string

	mu      sync.Mutex // guards tickets, and makes the calls of one request a single step
	tickets tickets
}

// New returns counters that forget the least used keys when they exceed maxKeys, as a node does.
func New(maxKeys int) *Counters {
	c := &Counters{
		maxKeys: maxKeys,
		started: time.Now(),
		seeds:   [2]maphash.Seed{maphash.MakeSeed(), maphash.MakeSeed()},
		prefix:  "local." + rand.Text() + ".",
	}
	c.Reset()
	return c
}

// Reset forgets all counts, cooldowns, receipts and concurrency leases.
func (c *Counters) Reset() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.table.Store(limiter.NewNodeTable(limiter.TableOptions{MaxKeys: c.maxKeys, Partitions: partitions}))
	c.tickets = tickets{}
}

// part is one policy's part of a request.
type part struct {
	plan    *policy.Plan
	call    limiter.Call
	results []limiter.Result // of the latest run
}

// identity is what a subject is the hash of.
type identity struct {
	namespace, key string
	// inline is 0 for a policy. A denial by a node pauses the whole subject, so it must differ between
	// inline limits that have only their name in common.
	inline uint64
}

func (c *Counters) newPart(r *policy.Request, a *policy.Applied) part {
	id := identity{namespace: a.Plan.Namespace(), key: a.Key}
	if r.Limit != nil {
		id.inline = a.Plan.Policy().Limits[0].Tag()
	}
	subject := limiter.Subject{Hi: maphash.Comparable(c.seeds[0], id), Lo: maphash.Comparable(c.seeds[1], id)}

	charges := a.Charges(nil)
	for i := range charges {
		// A soft limit denies nothing, and the table would never forget its counter.
		if charges[i].Limit.Soft {
			charges[i].Cost = 0
		}
	}
	return part{plan: a.Plan, call: limiter.Call{Subject: subject, Charges: charges}}
}

// run applies op to the counters of p, and reports whether all its limits admit that.
func (c *Counters) run(p *part, op limiter.Op) bool {
	elapsed := int64(time.Since(c.started))
	now := limiter.Instant{Mono: elapsed, Wall: c.started.UnixNano() + elapsed}
	table := c.table.Load()
	if c.calls.Add(1)%callsPerSweep == 0 {
		table.Sweep(now, sweepSlots)
	}

	p.call.Op = op
	p.results = make([]limiter.Result, len(p.call.Charges))
	err := table.Do(now, &p.call, p.results)
	for i := range p.results {
		if err != nil { // the table is full of concurrency slots, which it cannot forget
			p.results[i] = limiter.Result{Limit: p.call.Charges[i].Limit.Count, RetryAfter: time.Second, NextUnit: time.Second}
		}
		if p.results[i].Cooling { // a node has found the limit used up, perhaps by other processes
			p.results[i].Remaining = 0
		}
		p.results[i].Source = limiter.SourceShare
	}
	return p.admits()
}

func (p *part) admits() bool {
	return !slices.ContainsFunc(p.results, func(r limiter.Result) bool { return !r.Allowed })
}

// combine returns the decision of all parts together.
func combine(parts []part) policy.Decision {
	if len(parts) == 0 {
		return policy.Decision{Allowed: true, Source: limiter.SourceNone}
	}
	decisions := make([]policy.Decision, len(parts))
	for i := range parts {
		p := &parts[i]
		d := p.plan.Decide(0, p.results)
		d.Cost = p.call.Charges[d.Closest()].Cost
		d.OnUnreachable = policy.Local
		decisions[i] = d
	}
	return policy.Combine(decisions[0], decisions[1:]...)
}

func isSlot(c limiter.Charge) bool { return c.Limit.Algorithm == limiter.Concurrency }
