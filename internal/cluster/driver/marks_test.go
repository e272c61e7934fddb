package driver

import (
	"testing"

	"github.com/murmurate/murmurate/internal/cluster/base"
	"github.com/murmurate/murmurate/internal/cluster/ledger"
	"github.com/murmurate/murmurate/internal/cluster/ownership"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/limiter"
)

// An owner can learn of a replica from a third member, before the replica has said what it understands.
func TestRecordsWaitForTheReplicasProtocol(t *testing.T) {
	inPair(t, func(m *mesh, a, b *meshNode) {
		m.tap.Store(new(func(_ *meshNode, it item) {
			if _, is := it.(*recordsItem); is {
				m.t.Error("a replica of release 0.3 was sent records, which it skips")
			}
		}))
		c := a.counter(m.t, ownership.Durable)
		var kept base.Kept
		var err error
		a.update(func() {
			delete(a.protocols, b.self)
			kept, err = a.o.Ledger.Do(c.call(7))
			a.sendRecordsLocked()
			a.noteProtocolLocked(&answer{Process: b.self})
		})
		testkit.Must(m.t, err)
		testkit.Must(m.t, kept(defaultDeadline))
		if used := b.disk.used(c.id()); used != 7 {
			m.t.Errorf("the replica has stored %d units, want 7", used)
		}
	})
}

func TestCountAndMarksShareAMessage(t *testing.T) {
	inPair(t, func(m *mesh, a, b *meshNode) {
		c := a.counter(m.t, ownership.Durable)
		count := ledger.Entry{Key: c.id(), Value: ledger.Value{Units: 7, End: limiter.LifetimeEnd}}
		nearlyFull := &stream{queue: []*streamMessage{{items: make([]byte, fullMessageBytes-1)}}, waiting: make(map[uint64]*confirmation)}
		a.update(func() {
			a.sendMarksLocked(nearlyFull, &ledger.Message{To: b.self, Records: []ledger.Record{{Changes: []ledger.Entry{count}}}})
		})
		if len(nearlyFull.queue) != 1 {
			m.t.Errorf("one record is spread over %d messages", len(nearlyFull.queue))
		}
	})
}
