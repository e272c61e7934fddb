package hotkey_test

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/murmurate/murmurate/cluster/hotkey"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/limiter"
)

// step is the resolution of simulated time.
const step = ms / 10

// world simulates nodes that share one bucket over a network that loses, delays and reorders
// messages. Each admission is also charged to an ideal bucket, which must allow it.
type world struct {
	t        *testing.T
	random   *rand.Rand
	now      int64
	due      map[int64][]func() // by step
	limit    limiter.Limit
	owner    *limiter.Table
	ideal    *limiter.Table
	nodes    []*node
	loss     float64
	delay    int64 // at most, each way
	borrowed int
}

// node has a clock that runs at its own pace.
type node struct {
	cache *hotkey.Cache
	pace  float64
	dead  bool
}

func newWorld(t *testing.T, seed uint64, l limiter.Limit) *world {
	small := limiter.TableOptions{MaxKeys: 1024, Partitions: 1}
	w := &world{
		t: t, random: rand.New(rand.NewPCG(seed, 0)), now: start, due: make(map[int64][]func()),
		limit: l, owner: limiter.NewNodeTable(small), ideal: limiter.NewNodeTable(small),
	}
	w.nodes = []*node{w.boot(), w.boot(), w.boot()}
	return w
}

func (w *world) boot() *node {
	return &node{cache: hotkey.New(hotkey.Options{}), pace: 0.9 + 0.2*w.random.Float64()}
}

func (w *world) clock(n *node) int64 { return int64(float64(w.now) * n.pace) }

func (w *world) after(d int64, do func()) {
	at := (w.now+max(d, 0))/step + 1
	w.due[at] = append(w.due[at], do)
}

// send delivers a message or loses it, at random.
func (w *world) send(arrives, lost func()) {
	if w.random.Float64() < w.loss {
		w.after(50*ms, lost)
	} else {
		w.after(w.random.Int64N(w.delay+1), arrives)
	}
}

func (w *world) do(table *limiter.Table, call *limiter.Call) limiter.Result {
	results := make([]limiter.Result, 1)
	if err := table.Do(limiter.At(w.now), call, results); err != nil {
		w.t.Fatal(err)
	}
	return results[0]
}

// admitted checks an admission against the ideal bucket.
func (w *world) admitted(q *hotkey.Question) {
	if r := q.Results[0]; r.Allowed && !w.do(w.ideal, question(0, w.limit, q.Call.Charges[0].Cost).Call).Allowed {
		w.t.Fatalf("one too many after %v, by %v, of %+v", time.Duration(w.now-start), r.Source, w.limit)
	}
}

func (w *world) ask(n *node, cost int64) {
	q := question(w.clock(n), w.limit, cost)
	if n.cache.Answer(q) {
		w.admitted(q)
		if q.Results[0].Allowed {
			w.borrowed++
		}
		return
	}
	lost := func() { n.cache.Learn(q, w.clock(n), false) }
	w.send(func() {
		q.Results[0] = w.do(w.owner, q.Call)
		w.admitted(q)
		w.send(func() { w.answered(n, q) }, lost)
	}, lost)
}

// answered records a reply, and schedules the end of its loan, possibly late. The call that
// returns the tokens is sent twice.
func (w *world) answered(n *node, q *hotkey.Question) {
	loan, granted := n.cache.Learn(q, w.clock(n), true)
	if !granted {
		return
	}
	w.after(loan.Ends-w.clock(n)+w.random.Int64N(300*ms), func() {
		if call := loan.End(); call != nil && !n.dead {
			for range 2 {
				w.send(func() { w.do(w.owner, call) }, func() {})
			}
		}
	})
}

// run sends checks to the nodes for d, at the given rates per second.
func (w *world) run(d int64, rates ...float64) {
	for end := w.now + d; w.now < end; w.now += step {
		for _, do := range w.due[w.now/step] {
			do()
		}
		delete(w.due, w.now/step)
		for i, rate := range rates {
			if w.random.Float64() < rate*time.Duration(step).Seconds() {
				w.ask(w.nodes[i], 1+w.random.Int64N(2))
			}
		}
	}
}

// injectFault sometimes injects a fault that loans must tolerate.
func (w *world) injectFault() {
	switch i := w.random.IntN(20); i {
	case 0, 1, 2: // a holder crashes
		w.nodes[i].dead = true
		w.nodes[i] = w.boot()
	case 3:
		reset := question(0, w.limit, 1).Call
		reset.Op = limiter.Reset
		w.do(w.owner, reset)
		w.do(w.ideal, reset)
	case 4:
		w.limit.Burst += 5
	case 5: // the owner crashes, and its standby goes on
		state := w.owner.Copy(limiter.At(w.now), 0)
		w.owner = limiter.NewNodeTable(limiter.TableOptions{MaxKeys: 1024, Partitions: 1})
		if err := w.owner.Deposit(limiter.At(w.now), 0, state); err != nil {
			w.t.Fatal(err)
		}
	}
}

// I1, I2: loans never exceed the limit, despite loss, reordering, drift, crashes, resets and
// raises.
func TestNeverOneTooMany(t *testing.T) {
	t.Parallel()
	borrowed := 0
	for seed := testkit.Pick[int64](t, 52, 0); seed < 60; seed++ { // the last ones borrow the most
		w := newWorld(t, uint64(seed), limiter.PerSecond(200+50*seed).WithBurst(12+seed*37%200))
		w.loss = float64(seed%3) / 20
		w.delay = []int64{0, ms, 10 * ms, 70 * ms}[seed%4]
		rate := func() float64 { return []float64{0, 0, 300, 1000, 10_000}[w.random.IntN(5)] }
		for range 40 {
			w.run(w.random.Int64N(300*ms), rate(), rate(), rate())
			w.injectFault()
		}
		borrowed += w.borrowed
	}
	if borrowed < 10_000 {
		t.Errorf("only %d were admitted from loans: too few to tell anything", borrowed)
	}
}

func TestWhenNodesBorrow(t *testing.T) {
	t.Parallel()
	for name, row := range map[string]struct {
		limit limiter.Limit
		lasts int64
		rate  float64
		want  bool
	}{
		"the least bucket": {limiter.PerSecond(200).WithBurst(12), 2000 * ms, 300, true},
		"a slower one":     {limiter.PerSecond(199).WithBurst(12), 2000 * ms, 300, false},
		"a smaller one":    {limiter.PerSecond(200).WithBurst(11), 2000 * ms, 300, false},
		"a window":         {limiter.Limit{Algorithm: limiter.FixedWindow, Count: 1000, Period: time.Second}, 2000 * ms, 300, false},
		"who asks seldom":  {limiter.PerSecond(1000), 2000 * ms, 10, false},
		"a burst":          {limiter.PerSecond(1000), 40 * ms, 10_000, false},
	} {
		w := newWorld(t, 1, row.limit)
		w.run(row.lasts, row.rate)
		if w.borrowed > 0 != row.want {
			t.Errorf("%s: %d were admitted from loans", name, w.borrowed)
		}
	}
}

func TestPauseEndsTheLoan(t *testing.T) {
	t.Parallel()
	w := newWorld(t, 1, limiter.PerSecond(10_000))
	c := hotkey.New(hotkey.Options{})
	decide := func(op limiter.Op) limiter.Result {
		w.now += ms
		q := question(w.now, w.limit, 1)
		q.Call.Op = op
		q.Call.TTL = time.Second
		if !c.Answer(q) {
			q.Results[0] = w.do(w.owner, q.Call)
			c.Learn(q, w.now, true)
		}
		return q.Results[0]
	}
	for i := 0; decide(limiter.Take).Source != limiter.SourceLease; i++ {
		if i == 1000 {
			t.Fatal("no tokens were borrowed")
		}
	}
	decide(limiter.Pause)
	for left := 999 * time.Millisecond; left > 0; left -= time.Millisecond {
		if r := decide(limiter.Take); r.Allowed || r.RetryAfter != left {
			t.Fatalf("%v before the end: %+v", left, r)
		}
	}
}
