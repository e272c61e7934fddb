package replication

import (
	"sync/atomic"
	"testing"
	"time"

	"github.com/murmurate/murmurate/cluster/ownership"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/ring"
)

// duringJoin runs test while the new node b waits for the snapshot of c, of which a has admitted 30 units.
func duringJoin(t *testing.T, test func(m *mesh, a, b *meshNode, c counter, sent *atomic.Bool)) {
	t.Parallel()
	inMesh(t, []string{"a"}, func(m *mesh) {
		a := m.nodes["a"]
		b := m.add("b")
		c := counter{class: ownership.Durable}
		for c.partition() != ring.Partitions-1 { // whose snapshot leaves last
			c.subject.Lo += 0x9e3779b97f4a7c15
		}
		a.mustTake(m.t, c, 30)
		m.handling.Store(new(func(_ *meshNode, items int) time.Duration { return time.Duration(items) * 500 * time.Microsecond }))
		var sent atomic.Bool
		m.watch(func(_ *meshNode, message *ownership.Message) {
			if s, is := message.Body.(ownership.Snapshot); is && s.Partition == c.partition() {
				sent.Store(true)
			}
		})
		m.connect()
		_, replicas, _ := a.published.Load().Header(ownership.Primary, c.partition(), ownership.Durable)
		if len(replicas) == 0 || sent.Load() {
			m.t.Fatal("the snapshot is not deferred")
		}
		test(m, a, b, c, &sent)
	})
}

func TestCallSendsItsSnapshotFirst(t *testing.T) {
	duringJoin(t, func(m *mesh, a, b *meshNode, c counter, sent *atomic.Bool) {
		a.mustTake(m.t, c, 30)
		if used := b.disk.used(c.id()); used != 60 || !sent.Load() {
			m.t.Errorf("the standby has stored %d units, want 60; the snapshot was sent first: %t", used, sent.Load())
		}
		time.Sleep(20 * time.Second)
		if b.Unmerged(c.partition()) || b.disk.used(c.id()) != 60 {
			m.t.Errorf("after the snapshot: a stray is left: %t; stored: %+v", b.Unmerged(c.partition()), b.disk.used(c.id()))
		}
	})
}

func TestCallDuringAJoinSurvivesTheLossOfTheOwner(t *testing.T) {
	duringJoin(t, func(m *mesh, a, b *meshNode, c counter, _ *atomic.Bool) {
		a.mustTake(m.t, c, 30)
		m.split.Store(true)
		time.Sleep(time.Minute)
		if err := b.Evict("a", true); err != nil {
			m.t.Fatal(err)
		}
		time.Sleep(10 * time.Second)
		b.wantLeft(m.t, c, 40)
	})
}

func TestResetSendsTheSnapshotFirst(t *testing.T) {
	duringJoin(t, func(m *mesh, a, _ *meshNode, c counter, sent *atomic.Bool) {
		call, results := c.call(0)
		call.Op = limiter.Reset
		kept, err := a.owner.Do(call, results)
		if err != nil || kept == nil || kept(time.Second) != nil || !sent.Load() {
			m.t.Errorf("%v; the snapshot was sent: %t", err, sent.Load())
		}
	})
}

func TestRefundsDuringAJoinSurviveTheMerge(t *testing.T) {
	t.Parallel()
	inMesh(t, []string{"a"}, func(m *mesh) {
		strays := make([]ownership.Stray, ring.Partitions)
		for p := range strays {
			strays[p] = ownership.Stray{Partition: p, Foreign: true}
		}
		a := m.nodes["a"]
		b := m.add("b", strays...)
		var counters []counter
		for c := (counter{class: ownership.Durable}); len(counters) < 10; c.subject.Lo += 0x9e3779b97f4a7c15 {
			if c.partition() > ring.Partitions-100 { // whose snapshots leave last
				a.mustTake(m.t, c, 30)
				counters = append(counters, c)
			}
		}
		m.handling.Store(new(func(_ *meshNode, items int) time.Duration { return time.Duration(items) * 500 * time.Microsecond }))
		m.connect()
		for _, c := range counters {
			a.mustTake(m.t, c, 30)
			refund, results := c.call(20)
			refund.Op = limiter.Refund
			if _, err := a.owner.Do(refund, results); err != nil || b.disk.used(c.id()) != 60 {
				m.t.Fatalf("%v; the standby has stored %+v", err, b.disk.used(c.id()))
			}
		}
		m.handling.Store(nil)
		time.Sleep(20 * time.Second)
		moved := 0
		for _, c := range counters {
			owner := a
			if b.owner.Has(c.subject) {
				owner = b
				moved++
			}
			owner.wantLeft(m.t, c, 60)
		}
		if moved == 0 || moved == len(counters) {
			m.t.Errorf("%d counters have moved, want some at each node", moved)
		}
	})
}
