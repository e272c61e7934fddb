package ledger

import (
	"testing"
	"time"

	"github.com/murmurate/murmurate/limiter"
)

// restartedAt returns the ledger of a cluster member that has loaded entries.
func restartedAt(now int64, damaged bool, entries ...Entry) *Machine {
	m := New(Options{Table: limiter.NewNodeTable(limiter.TableOptions{}), Partitions: 1})
	for _, e := range entries {
		m.Load(e)
	}
	m.Loaded(limiter.At(now), damaged)
	return m
}

func TestBookThatAWrongClockSweptErasesNoCount(t *testing.T) {
	const hour = int64(time.Hour)
	counter := Entry{Key{Tag: 1, Algorithm: limiter.Quota}, Value{End: hour, Units: 6}}
	peer := &Book{version: version{head: Position{Chain: 1, Term: 1, Sequence: 1}}}
	peer.put(counter.Key, counter.Value)
	newer := version{head: Position{Chain: 1, Term: 1, Sequence: 2}}
	m := restartedAt(2*hour, false, counter, Entry{newKey(kindHead, limiter.Subject{}, 0), newer.headValue()})

	m.Sweep(limiter.At(9 * hour))
	if m.Counters() != 1 {
		t.Fatal("the counter was swept before the node had a lease")
	}
	m.history.awaitsLease = false // as in a cluster of its own
	m.Sweep(limiter.At(2*hour + 1))
	if m.Counters() != 1 {
		t.Fatal("the counter was swept just after the start")
	}
	m.Sweep(limiter.At(9 * hour))
	if m.Counters() != 0 {
		t.Fatal("the counter is never swept")
	}
	if got := combine(peer, m.Stray(limiter.At(1), 0), 1, noPolicies).entries.get(counter.Key); got != counter.Value {
		t.Errorf("after the clock was set back, the merge has %+v", got)
	}
}

func TestDamageThatCostTheHeadOutlastsARestart(t *testing.T) {
	peer := version{head: Position{Chain: 1, Term: 1, Sequence: 1}}
	own := version{ancestors: peer.positions()}
	disk := []Entry{{newKey(kindAncestors, limiter.Subject{}, 0), own.ancestorsValue()}}
	for key, value := range restartedAt(1, true, disk...).TakeBatch() {
		disk = append(disk, Entry{key, value})
	}
	if restartedAt(1, false, disk...).Stray(limiter.At(1), 0).version.includes(&peer) {
		t.Error("the damaged book would replace its peer's")
	}
}
