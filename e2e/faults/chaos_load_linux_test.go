package faults

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/murmurate/murmurate/e2e/internal/harness"
)

// chaosKeys picks the keys of one policy. A few keys at a time are asked for
// far more often than any bound admits. One call in five goes to an older key,
// to see that it stays spent.
type chaosKeys struct {
	policy string
	life   time.Duration // how long a key is surely in its first window
	active [8]struct {
		key  string
		left int
	}
	old  []string
	born []time.Time
}

func (k *chaosKeys) next(rng *rand.Rand, fresh func() string) string {
	for len(k.old) > 0 && time.Since(k.born[0]) > k.life {
		k.old = k.old[1:]
		k.born = k.born[1:]
	}
	if len(k.old) > 0 && rng.IntN(5) == 0 {
		return k.old[rng.IntN(len(k.old))]
	}
	a := &k.active[rng.IntN(len(k.active))]
	if a.left == 0 || !slices.Contains(k.old, a.key) {
		a.key = fresh()
		a.left = 3*chaosLimit + rng.IntN(3*chaosLimit)
		k.old = append(k.old, a.key)
		k.born = append(k.born, time.Now())
	}
	a.left--
	return a.key
}

func (c *chaos) freshKey() string {
	return fmt.Sprint("k", c.keysMade.Add(1))
}

// startLoad sends checks at a fixed rate, whether or not earlier ones have been
// answered, until stop is called.
func (c *chaos) startLoad(rng *rand.Rand) (stop func()) {
	streams := []*chaosKeys{
		{policy: "available", life: chaosWindow - harness.Patience},
		{policy: "conserve", life: chaosWindow - harness.Patience},
		{policy: "durable", life: 23 * time.Hour},
		{policy: "shared", life: 23 * time.Hour},
	}
	var mu sync.Mutex // for rng and streams
	next := func() (*chaosProcess, chaosCall) {
		mu.Lock()
		defer mu.Unlock()
		if rng.IntN(10) == 0 {
			policy := []string{"login", "available"}[rng.IntN(2)]
			return c.pick(rng, policy), chaosCall{policy: policy, key: c.freshKey(), first: true}
		}
		keys := streams[rng.IntN(len(streams))]
		p := c.pick(rng, keys.policy)
		if p == nil {
			return nil, chaosCall{}
		}
		return p, chaosCall{policy: keys.policy, key: keys.next(rng, c.freshKey)}
	}
	return harness.Load{Interval: harness.PerSecond(*chaosRate)}.Start(c.t, func(int) {
		if p, call := next(); p != nil {
			c.call(p, call)
		}
	}).Stop
}

// pick returns a process that has the policy and has become ready, or nil. A stalled
// process gets fewer calls, which it decides when it resumes.
func (c *chaos) pick(rng *rand.Rand, policy string) *chaosProcess {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, p := range shuffled(rng, c.serving(policy)) {
		if harness.IsClosed(p.Ready) && (!p.stalled || rng.IntN(5) == 0) {
			return p
		}
	}
	return nil
}

// call makes one check and records it.
func (c *chaos) call(p *chaosProcess, call chaosCall) chaosCall {
	call.process = p.id
	call.byClient = p.isDiskless()
	call.sent = time.Now()
	a, err := harness.Check(p.HTTP, fmt.Sprintf(`{"policy":%q,"key":%q}`, call.policy, call.key))
	call.done = time.Now()
	call.err = err
	call.status = a.Status
	call.allowed = a.Allowed
	call.remaining = a.Remaining
	call.source = a.Source
	c.mu.Lock()
	defer c.mu.Unlock()
	// A process that resumes closes the connections that have timed out meanwhile.
	call.live = !p.ending && !p.stalled && call.sent.After(p.resumed.Add(500*time.Millisecond))
	c.record.calls = append(c.record.calls, call)
	return call
}
