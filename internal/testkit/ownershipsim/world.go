package ownershipsim

import (
	"container/heap"
	"fmt"
	"io"
	"math/rand/v2"
	"time"

	"github.com/murmurate/murmurate/cluster/ownership"
)

// Options describes a World.
type Options struct {
	Seed       uint64
	Partitions int
	Timing     ownership.Timing
	// A message takes Latency and up to Jitter more. Loss is the probability that
	// an unordered message is lost, and also that it is repeated.
	Latency, Jitter time.Duration
	Loss            float64
	// Disks gives a data directory to the hosts that Start adds. A write takes up to DiskLatency.
	Disks       bool
	DiskLatency time.Duration
	// Drift is the most by which a clock runs fast or slow, as a fraction.
	Drift float64
	// Exact adds the invariant that no available call is decided by a share or
	// forgotten. It is for runs without faults.
	Exact bool
	// Mixed is for hosts of several kinds. Only those with a disk then decide durable calls, and the
	// others yield to them. Their counts are checked as quotas.go says.
	Mixed bool
	// Guests lets a single disk keep a mirror. Without it, the hosts act as those of release 0.7.
	Guests bool
	// Trace receives a line for each fault and each message but heartbeats.
	Trace io.Writer
}

// World is a cluster and everything around it.
type World struct {
	Options
	rand  *rand.Rand
	now   time.Duration
	queue queue
	// scheduled counts events. It orders those of one instant.
	scheduled uint64

	hosts []*Host
	// clients are the processes that have yielded.
	clients []*client
	// intercept sees each message but heartbeats on arrival, and may consume it.
	intercept func(*packet) bool
	oracle
	// digest is a hash of all steps so far.
	digest uint64
	err    error
}

// NewWorld returns a World without hosts.
func NewWorld(o Options) *World {
	return &World{
		Options: o,
		rand:    rand.New(rand.NewPCG(o.Seed, 0)), //nolint:gosec // runs must be repeatable
		oracle:  newOracle(o.Partitions),
	}
}

// Err returns the first breach of an invariant.
func (w *World) Err() error { return w.err }

func (w *World) fail(format string, args ...any) {
	if w.err == nil {
		w.err = fmt.Errorf("at %v: %s", w.now, fmt.Sprintf(format, args...))
	}
}

func (w *World) trace(format string, args ...any) {
	if w.Trace != nil {
		_, _ = fmt.Fprintf(w.Trace, "%12v %s\n", w.now, fmt.Sprintf(format, args...))
	}
}

// Run advances time by d, or until an invariant is breached.
func (w *World) Run(d time.Duration) {
	end := w.now + d
	for atOnce := 0; w.err == nil && len(w.queue) > 0 && w.queue[0].at <= end; atOnce++ {
		e := heap.Pop(&w.queue).(*event)
		if e.at > w.now {
			w.now = e.at
			atOnce = 0
		} else if atOnce > 1000*len(w.hosts)*w.Partitions {
			w.fail("events keep coming and no time passes")
		}
		if e.node == nil {
			e.do()
		} else {
			e.node.run(e.do)
		}
	}
	w.now = end
}

// Await runs until check returns nil, and returns how long that took. If it takes
// longer than limit, the check's error becomes the World's.
func (w *World) Await(limit time.Duration, check func() error) time.Duration {
	start := w.now
	for w.err == nil {
		err := check()
		if err == nil {
			break
		}
		if w.now-start >= limit {
			w.fail("after waiting for %v: %v", limit, err)
		}
		w.Run(10*time.Millisecond + (w.now-start)/20)
	}
	return w.now - start
}

// after schedules do. If n is not nil, do is part of that process: it waits while
// the process is stalled, and is dropped if it has ended.
func (w *World) after(d time.Duration, n *node, do func()) {
	w.scheduled++
	heap.Push(&w.queue, &event{w.now + d, w.scheduled, n, do})
}

// upTo returns a random duration from 0 to d.
func (w *World) upTo(d time.Duration) time.Duration {
	return time.Duration(w.rand.Int64N(int64(d) + 1))
}

type event struct {
	at   time.Duration
	seq  uint64
	node *node
	do   func()
}

// queue is a heap of events, earliest first.
type queue []*event

func (q queue) Len() int      { return len(q) }
func (q queue) Swap(i, j int) { q[i], q[j] = q[j], q[i] }
func (q *queue) Push(e any)   { *q = append(*q, e.(*event)) }

func (q queue) Less(i, j int) bool {
	return q[i].at < q[j].at || (q[i].at == q[j].at && q[i].seq < q[j].seq)
}

func (q *queue) Pop() any {
	e := (*q)[len(*q)-1]
	*q = (*q)[:len(*q)-1]
	return e
}
