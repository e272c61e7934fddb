package replication

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/murmurate/murmurate/cluster/ownership"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/internal/testkit/clustertest"
	"github.com/murmurate/murmurate/internal/timing/tick"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/ring"
)

// listLimits have a log, open charges and holders. No unit expires or drains whole during a test.
var listLimits = []limiter.Limit{
	{Algorithm: limiter.SlidingLog, Count: 10_000, Period: 24 * time.Hour},
	{Algorithm: limiter.TokenBucket, Count: 1, Burst: 10_000, Period: 24 * time.Hour},
	{Algorithm: limiter.Concurrency, Count: 10_000, Period: time.Hour},
}

const listEstimate = 5

// listCall returns an operation on the lease and the receipt with the given number.
func listCall(op limiter.Op, subject limiter.Subject, number uint64, cost int64) (*limiter.Call, []limiter.Result) {
	call := &limiter.Call{Op: op, Subject: subject, Lease: limiter.LeaseID{Lo: number}, TTL: time.Hour}
	limits := listLimits
	switch op {
	case limiter.Acquire:
		call.Receipt = limiter.ReceiptID{Lo: number}
		call.ID = limiter.CallID{Lo: number}
	case limiter.Settle:
		call.Receipt = limiter.ReceiptID{Lo: number}
		call.Charged = listEstimate
		limits = limits[:2]
	case limiter.Renew, limiter.Release:
		limits = limits[2:]
	default:
	}
	for i := range limits {
		call.Charges = append(call.Charges, limiter.Charge{Limit: &limits[i], Tag: limits[i].Tag(), Cost: cost, Group: 1})
	}
	return call, make([]limiter.Result, len(limits))
}

// unwind refunds and releases the first calls of a subject in a copy of n's counters. It returns what
// remains after each step, which depends on every element of the lists.
func (n *meshNode) unwind(t *testing.T, subject limiter.Subject, calls uint64) (remaining []int64) {
	t.Helper()
	now := n.o.Clock.Now()
	p := ring.Partition(subject.Point())
	table := limiter.NewNodeTable(limiter.TableOptions{Partitions: ring.Partitions, MaxKeys: 10_000})
	var state []byte
	n.update(func() { state = n.holdings.scopes[ownership.Primary].copyTable(p).State(now, p) })
	testkit.Must(t, table.Deposit(now, p, state))
	for number := range calls {
		for cost, op := range []limiter.Op{limiter.Settle, limiter.Release} {
			call, results := listCall(op, subject, number+1, int64(cost))
			testkit.Must(t, table.Do(now, call, results))
			for _, r := range results {
				remaining = append(remaining, r.Remaining)
			}
		}
	}
	return remaining
}

// withRole returns the nodes that have a role in the partition of subject.
func (m *mesh) withRole(role ownership.Role, subject limiter.Subject) (nodes []*meshNode) {
	for _, name := range slices.Sorted(maps.Keys(m.nodes)) {
		n := m.nodes[name]
		if r := n.published.Load(); r != nil && r.Role(ownership.Primary, ring.Partition(subject.Point())) == role {
			nodes = append(nodes, n)
		}
	}
	return nodes
}

// disturb loses, delays and repeats transport messages, and loses their answers.
func (m *mesh) disturb(seed uint64) {
	var mu sync.Mutex
	random := rand.New(rand.NewPCG(seed, 1))
	m.network.Store(new(func(deliver func() []byte) ([]byte, error) {
		mu.Lock()
		fate := random.IntN(100)
		mu.Unlock()
		switch {
		case fate == 0:
			return nil, errLost
		case fate == 1:
			deliver()
			return nil, errLost
		case fate < 10:
			time.Sleep(time.Duration(fate) * 5 * time.Millisecond)
		case fate < 20:
			deliver()
		}
		return deliver(), nil
	}))
}

// loseChanges drops n's pending changes, as if its replicas had ignored them.
func (n *meshNode) loseChanges() {
	n.update(func() {
		n.o.Table.Changed(n.o.Clock.Now(), func(p int, _ []byte) { n.holdings.scopes[ownership.Primary].lastChange[p]++ })
	})
}

func TestReplicaEqualsOwner(t *testing.T) {
	t.Parallel()
	for seed := range uint64(testkit.Pick(t, 1, 8)) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			inMesh(t, []string{"a", "b"}, func(m *mesh) { playListChanges(m, seed) })
		})
	}
}

// playListChanges changes lists at random while the network misbehaves and a node joins.
func playListChanges(m *mesh, seed uint64) {
	const steps, calls = 3000, 150
	random := rand.New(rand.NewPCG(seed, 0))
	subjects := make([]limiter.Subject, 12)
	for i := range subjects {
		subjects[i] = limiter.Subject{Hi: random.Uint64(), Lo: random.Uint64()}
	}
	do := func(op limiter.Op, subject limiter.Subject, number uint64) {
		cost := int64(listEstimate)
		if op == limiter.Settle {
			cost = random.Int64N(4) * 2
		}
		for _, owner := range m.withRole(ownership.Owner, subject) {
			_, _ = owner.owner.Do(listCall(op, subject, number, cost)) // a handoff can refuse it
		}
	}

	// A replica's times lag by each message's delay. If the charge that is draining could be refunded,
	// those milliseconds would decide how the rest is rounded.
	restart := func(subject limiter.Subject) {
		do(limiter.Reset, subject, 0)
		do(limiter.Take, subject, 0)
	}
	for _, subject := range subjects {
		restart(subject)
	}

	m.disturb(seed)
	for step := range steps {
		subject := subjects[random.IntN(len(subjects))]
		ops := []limiter.Op{limiter.Acquire, limiter.Acquire, limiter.Take, limiter.Settle, limiter.Renew, limiter.Release}
		do(ops[random.IntN(len(ops))], subject, 1+random.Uint64N(calls))
		switch {
		case step == steps/3:
			m.add("c")
			m.introduce()
		case random.IntN(500) == 0:
			restart(subject)
		case random.IntN(100) == 0:
			m.nodes["a"].loseChanges()
		}
		time.Sleep(time.Duration(random.IntN(5)) * time.Millisecond)
	}
	m.network.Store(nil)
	time.Sleep(5 * time.Second)
	for _, subject := range subjects {
		do(limiter.Take, subject, 0) // a replica learns of a lost change from the next one
	}
	time.Sleep(time.Second)

	for i, subject := range subjects {
		owners := m.withRole(ownership.Owner, subject)
		replicas := m.withRole(ownership.Replica, subject)
		if len(owners) != 1 || len(replicas) != 1 {
			m.t.Fatalf("key %d has %d owners and %d replicas", i, len(owners), len(replicas))
		}
		want := owners[0].unwind(m.t, subject, calls)
		if got := replicas[0].unwind(m.t, subject, calls); !slices.Equal(got, want) {
			m.t.Fatalf("key %d: the replica has\n%v, the owner\n%v", i, got, want)
		}
	}
}

func TestLongListsAreSentAsEdits(t *testing.T) {
	inPair(t, func(m *mesh, a, _ *meshNode) {
		subject := clustertest.SubjectOf(m.t, a.view.Load(), "a")
		var sent atomic.Int64
		m.tap.Store(new(func(_ *meshNode, it item) {
			if changes, is := it.(*changesItem); is {
				sent.Add(int64(changes.usualSize()))
			}
		}))
		bytesOf := func(op limiter.Op, number uint64, cost int64) int64 {
			_, err := a.owner.Do(listCall(op, subject, number, cost))
			testkit.Must(m.t, err)
			time.Sleep(2 * tick.Length)
			return sent.Swap(0)
		}
		for number := range uint64(1000) {
			bytesOf(limiter.Acquire, number+2, listEstimate)
		}
		for _, op := range []limiter.Op{limiter.Take, limiter.Renew, limiter.Release, limiter.Settle} {
			if n := bytesOf(op, 2, 1); n == 0 || n > 500 {
				m.t.Errorf("operation %d has sent %d bytes, want 1 to 500", op, n)
			}
		}
	})
}

// On a sound network, a handoff keeps the numbers of the changes in step.
func TestJoinNeedsNoRepair(t *testing.T) {
	inPair(t, func(m *mesh, _, _ *meshNode) {
		m.tap.Store(new(func(_ *meshNode, it item) {
			if missed, is := it.(*missedItem); is {
				m.t.Errorf("a replica has missed a change of partition %d", missed.Partition)
			}
		}))
		for step := range 400 {
			if step == 50 {
				m.add("c")
				m.introduce()
			}
			for key := range uint64(30) {
				subject := limiter.Subject{Lo: key}
				for _, owner := range m.withRole(ownership.Owner, subject) {
					_, _ = owner.owner.Do(listCall(limiter.Take, subject, 0, 1)) // a handoff can refuse it
				}
			}
			time.Sleep(3 * time.Millisecond)
		}
		if m.nodes["c"].o.Table.Len() == 0 {
			m.t.Error("the new node has no counters")
		}
	})
}
