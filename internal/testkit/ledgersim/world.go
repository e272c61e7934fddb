package ledgersim

import (
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"sort"
	"time"

	"github.com/murmurate/murmurate/cluster/ownership"
	"github.com/murmurate/murmurate/cluster/replication"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/ring"
)

const (
	partitions = 2
	// wallSpeed makes the wall clock run faster than timers, so that a short run outlasts the
	// ledger's margins for clocks.
	wallSpeed = 8
)

// world is a cluster and everything around it.
type world struct {
	Report
	rand   *rand.Rand
	tracer io.Writer // may be nil

	now time.Duration
	// queue has the next event last. Most events are due soon, so this is faster than a heap.
	queue []event
	// began is the callers' wall clock at the start. A node's clock is up to skew ahead.
	began time.Time
	skew  time.Duration
	conditions

	// intercept, if not nil, sees each message of a driver. If it reports true, the message arrives only when
	// the script calls deliver.
	intercept func(from, to *node, message []byte, deliver func()) bool

	// timing has the default ownership lease. Only an operator evicts a member, unless the scenario changes it.
	timing ownership.Timing
	scale  replication.Scale
	rings  map[string]*ring.Ring // by their members
	// beforeQuotas is set while no node has durable limits.
	beforeQuotas bool
	// conserves is set if the scenario has limits with on_cut: conserve.
	conserves bool

	hosts []*host
	// latest is the newest configuration that any node has.
	latest  *ownership.Config
	configs map[ownership.Version]bool // all so far
	callers
	ordinaryKeys  []*ordinaryKey
	conservedKeys []*conservedKey
	// hadFailover is set once a process has ended without a handoff, or a member was taken for down.
	hadFailover bool
	// confirmed says of which partitions an owner has confirmed a call.
	confirmed [partitions]bool
	// missing says of which partitions every copy is on a volume that is not mounted.
	missing [partitions]bool
	// spillsTo is that of every policy.
	spillsTo map[uint64]*limiter.Limit
}

// conditions describe the network and the disks. Each delay is random, up to the given time.
type conditions struct {
	latency, diskLatency time.Duration
	// bookDelay is not random. It is added to each write of a ledger, but not to those of a member record.
	bookDelay time.Duration
	// scheduling delays a goroutine that can run.
	scheduling time.Duration
	// loss is the probability that a request or a reply is lost, and also that it is very late.
	loss float64
}

func (w *world) wall() time.Time { return w.began.Add(wallSpeed * w.now) }

func (w *world) failf(format string, args ...any) {
	if w.Err == nil {
		w.Err = fmt.Errorf(format, args...)
	}
}

func (w *world) tracef(format string, args ...any) {
	if w.tracer != nil {
		_, _ = fmt.Fprintln(w.tracer, w.wall().Format("15:04:05.000000"), fmt.Sprintf(format, args...))
	}
}

func (w *world) count(what string) { w.Counts[what]++ }

// run advances time by d.
func (w *world) run(d time.Duration) {
	end := w.now + d
	for w.Err == nil && len(w.queue) > 0 && w.queue[len(w.queue)-1].at <= end {
		e := w.queue[len(w.queue)-1]
		w.queue = w.queue[:len(w.queue)-1]
		w.now = e.at
		if e.node == nil {
			e.do()
		} else {
			e.node.update(e.do)
		}
	}
	w.now = end
}

// await runs until done reports true. The run fails if that takes too long.
func (w *world) await(what string, done func() bool) {
	deadline := w.now + 30*time.Second
	for w.Err == nil && !done() {
		if w.now > deadline {
			w.failf("waited in vain for %s", what)
		}
		w.run(40 * time.Millisecond)
	}
}

// after schedules do. If n is not nil, do is part of that process: it waits while the process is
// stalled, and is dropped if it has ended.
func (w *world) after(d time.Duration, n *node, do func()) {
	at := w.now + d
	i := sort.Search(len(w.queue), func(i int) bool { return w.queue[i].at <= at })
	w.queue = slices.Insert(w.queue, i, event{at, n, do})
}

func (w *world) upTo(d time.Duration) time.Duration {
	return 1 + time.Duration(w.rand.Int64N(int64(d)))
}

func (w *world) oneIn(n int) bool { return w.rand.IntN(n) == 0 }

func (w *world) milliseconds(choices ...int) time.Duration {
	return time.Duration(pick(w, choices)) * time.Millisecond
}

func pick[T any](w *world, choices []T) T { return choices[w.rand.IntN(len(choices))] }

type event struct {
	at   time.Duration
	node *node
	do   func()
}
