package ledger

import (
	"testing"

	"github.com/murmurate/murmurate/internal/cluster/ownership"
	"github.com/murmurate/murmurate/limiter"
)

var mergedCounter = Key{Tag: 1, Algorithm: limiter.Quota}

// bookAt returns a book of a cluster's first branch, with one counter.
func bookAt(term, sequence uint64, units int64) *Book {
	b := &Book{version: version{head: Position{Chain: chainID(ownership.Chain{}), Term: term, Sequence: sequence}}}
	b.put(mergedCounter, Value{End: never, Units: units})
	return b
}

func TestWhichBookWins(t *testing.T) {
	now := limiter.At(1)
	apply := func(m *Machine, kind ownership.OpKind, book *Book) {
		m.Apply(now, ownership.Op{Kind: kind, Copy: ownership.Copy{Term: 6}}, book, true)
	}
	for name, c := range map[string]struct {
		want  int64
		steps func(m *Machine)
	}{
		"a complete copy ignores the unconfirmed records of an earlier owner": {50, func(m *Machine) {
			apply(m, ownership.OpMerge, bookAt(2, 9, 80))
		}},
		"so does a replica that has not heard of the end of a gap": {50, func(m *Machine) {
			promoted := ownership.Copy{Role: ownership.Owner, Term: 6, Gap: ownership.AllLost}
			m.Apply(now, ownership.Op{Kind: ownership.OpLabel, Copy: promoted}, nil, false)
			apply(m, ownership.OpMerge, bookAt(2, 9, 80))
		}},
		"an owner with a gap takes a later refund": {20, func(m *Machine) {
			apply(m, ownership.OpOpen, nil)
			apply(m, ownership.OpMerge, bookAt(2, 9, 20))
		}},
		"a stray outlasts a snapshot that lacks it": {50, func(m *Machine) {
			snapshot := bookAt(2, 3, 70)
			snapshot.version.fork(Position{Chain: snapshot.version.head.Chain, Opened: 4, Term: 4})
			apply(m, ownership.OpDemote, nil)
			apply(m, ownership.OpInstall, snapshot)
			apply(m, ownership.OpMerge, nil)
		}},
		"an intact copy ignores a damaged book without a head": {50, func(m *Machine) {
			damaged := restartedAt(1, true, Entry{mergedCounter, Value{End: never, Units: 80}})
			apply(m, ownership.OpMerge, damaged.Stray(now, 0))
		}},
	} {
		m := restartedAt(1, false)
		apply(m, ownership.OpInstall, bookAt(2, 5, 50))
		c.steps(m)
		if got := m.holding(0).entries.get(mergedCounter).Units; got != c.want {
			t.Errorf("%s: the count is %d, want %d", name, got, c.want)
		}
	}
}

func TestReplicaRefusesARecordThatSkipsOne(t *testing.T) {
	m := restartedAt(1, false)
	m.install(limiter.At(1), m.holding(0), bookAt(2, 5, 50), false)
	r := &Record{Position: bookAt(2, 7, 0).version.head, Changes: []Entry{{Key: mergedCounter}}}
	if m.applyRecord(r) || !m.Has(0) {
		t.Error("record 7 was applied after record 5")
	}
}
