package replication

import (
	"testing"
	"time"

	"github.com/murmurate/murmurate/cluster/ownership"
	"github.com/murmurate/murmurate/limiter"
)

// returnAfterCut has the standby b miss a second charge of 10 counters and the reset of 10 others,
// of 200, and then take them over. Its disk needs only those changes.
func returnAfterCut(m *mesh, a, b *meshNode) {
	counters := a.fill(m.t, a.counter(m.t, ownership.Durable), 200)
	time.Sleep(time.Second)
	m.split.Store(true)
	time.Sleep(failover)
	charged := counters[:10]
	reset := counters[10:20]
	unchanged := counters[20:]
	for i := range charged {
		a.mustTake(m.t, charged[i], 1)
		call, results := reset[i].call(0)
		call.Op = limiter.Reset
		if _, err := a.owner.Do(call, results); err != nil {
			m.t.Fatal(err)
		}
	}
	b.disk.countersWritten.Store(0)
	m.split.Store(false)
	time.Sleep(10 * time.Second)
	if err := a.Drain(m.t.Context()); err != nil {
		m.t.Fatal(err)
	}
	b.wantUsed(m.t, charged, 2)
	b.wantUsed(m.t, unchanged, 1)
	b.wantUsed(m.t, reset, 0)
	if n := b.disk.countersWritten.Load(); n != 20 {
		m.t.Errorf("%d counters were written for 20 changed ones", n)
	}
}

func TestReturningNodeWritesOnlyWhatChanged(t *testing.T) { inPair(t, returnAfterCut) }

// Each of three sides uses up a limit. When they meet, the copy from before the split must not admit
// it a fourth time, however long the merge takes.
func TestSidesThatMeetGoOnFromTheirCounts(t *testing.T) {
	t.Parallel()
	inMesh(t, []string{"a", "b", "c"}, func(m *mesh) {
		var counters []counter
		for _, n := range m.nodes {
			counters = append(counters, n.counter(m.t, ownership.Available))
		}
		m.split.Store(true)
		time.Sleep(20 * time.Second)
		for _, n := range m.nodes {
			for _, c := range counters {
				n.mustTake(m.t, c, 100)
			}
		}
		m.handling.Store(new(func(*meshNode, int) time.Duration { return 2 * time.Millisecond }))
		m.split.Store(false)
		for range 1500 {
			time.Sleep(2 * time.Millisecond)
			for name, n := range m.nodes {
				for _, c := range counters {
					call, results := c.call(1)
					_, err := n.owner.Do(call, results)
					if r := results[0]; err == nil && r.Allowed && r.Source.Whole() {
						m.t.Fatalf("%s admits a limit that its side has used up: %+v", name, r)
					}
				}
			}
		}
		for name, n := range m.nodes {
			if n.published.Load().Apart(ownership.Provisional) {
				m.t.Errorf("%s has not met the others", name)
			}
		}
	})
}

// Some partitions have their only copies on d and e. When those return, the other nodes have a lease and
// all their own partitions, but must not count as ready until the counts have been merged.
func TestNodesAreNotSettledWhileLostCountsReturn(t *testing.T) {
	t.Parallel()
	inMesh(t, []string{"a", "b", "c", "d", "e"}, func(m *mesh) {
		isolate := func(on bool) {
			m.nodes["d"].isolated.Store(on)
			m.nodes["e"].isolated.Store(on)
		}
		isolate(true)
		time.Sleep(3 * time.Second)
		m.handling.Store(new(func(*meshNode, int) time.Duration { return 2 * time.Millisecond }))
		isolate(false)

		a := m.nodes["a"]
		waitedOnlyForMerge := false
		for range 1000 {
			time.Sleep(2 * time.Millisecond)
			a.mu.Lock()
			p := a.machine.Progress()
			settled := a.settledLocked()
			leased := a.authorityLocked().leased(a.now())
			a.mu.Unlock()
			if p.Merging && settled {
				m.t.Fatal("a is settled during the merge")
			}
			waitedOnlyForMerge = waitedOnlyForMerge || (p.Merging && p.Recovered && p.Incoming == 0 && leased)
		}
		if !waitedOnlyForMerge {
			m.t.Error("a never waited only for the merge")
		}

		time.Sleep(5 * time.Second)
		if !a.Settled() {
			m.t.Error("a is not settled after the merge")
		}
	})
}
