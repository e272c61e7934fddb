package replication

import (
	"errors"
	"testing"
	"time"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/cluster/ownership"
	"github.com/murmurate/murmurate/internal/timing"
	"github.com/murmurate/murmurate/limiter"
)

// On a busy host, a call can wait for the processor between reading the authority and using it.
func TestACallThatMissesARenewalOfTheLeaseTriesAgain(t *testing.T) {
	inPair(t, func(m *mesh, _, b *meshNode) {
		outdated := b.published.Load()
		time.Sleep(5 * time.Second)
		if outdated.HasLease(ownership.Primary, b.now()) || !b.published.Load().HasLease(ownership.Primary, b.now()) {
			m.t.Fatal("the earlier lease should have ended, and a later one should hold")
		}

		for _, class := range []ownership.Class{ownership.Available, ownership.Conserved, ownership.Durable} {
			c := b.counter(m.t, class)
			call, _ := c.call(1)
			_, err := b.owner.authorize(outdated, c.partition(), class, b.o.Clock.Now(), call)
			if redirect, ok := errors.AsType[*cluster.ElsewhereError](err); !ok || redirect.Holder != "" {
				m.t.Errorf("class %v: got %v, want a redirect that names no member", class, err)
			}
		}
	})
}

// A large recovery changes the cluster again and again, for longer than a check can wait.
func TestOnlyANewGapKeepsCallsWaiting(t *testing.T) {
	t.Parallel()
	inMesh(t, []string{"a", "b", "c", "d", "e"}, func(m *mesh) {
		a := m.nodes["a"]
		a.owner.SetDeadline(0)
		m.nodes["d"].Close()
		m.nodes["e"].Close()
		time.Sleep(700 * time.Millisecond)
		call, results := a.counterWithGap(m.t).call(1)

		_, err := a.owner.Do(call, results)
		if redirect, ok := errors.AsType[*cluster.ElsewhereError](err); !ok || redirect.Holder != "" {
			m.t.Errorf("a new gap: got %v, want a redirect that names no member", err)
		}

		time.Sleep(timing.Deadline)
		m.add("f")
		m.introduce()
		time.Sleep(200 * time.Millisecond)
		if !a.turbulence.recentlyChanged() {
			m.t.Fatal("the new node should count as a change")
		}
		call, results = a.counterWithGap(m.t).call(1)
		_, err = a.owner.Do(call, results)
		if err != nil || !results[0].Allowed || results[0].Source != limiter.SourceShare {
			m.t.Errorf("an old gap: got %+v and %v, want an admission from the share", results[0], err)
		}
	})
}

// counterWithGap returns a counter that n owns, but decides from its share.
func (n *meshNode) counterWithGap(t *testing.T) counter {
	t.Helper()
	c := counter{class: ownership.Available}
	for i := range uint64(1000) {
		c.subject = limiter.Subject{Hi: i, Lo: i}
		if n.published.Load().Decide(c.partition(), c.class, n.now()).UsesShare {
			return c
		}
	}
	t.Fatal("the node owns no partition with a gap")
	return c
}
