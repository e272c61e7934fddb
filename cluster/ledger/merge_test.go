package ledger

import (
	"testing"
	"time"

	"github.com/murmurate/murmurate/cluster/ownership"
	"github.com/murmurate/murmurate/internal/testkit"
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
		"so does the epoch until which it was complete": {10, func(m *Machine) {
			snapshot := bookAt(2, 5, 50)
			snapshot.version.fork(Position{Chain: snapshot.version.head.Chain, Opened: 6, Term: 6})
			m.Apply(now, ownership.Op{Kind: ownership.OpDemote, CompleteIn: ownership.Version{Epoch: 2}}, nil, true)
			m.Apply(now, ownership.Op{Kind: ownership.OpInstall, Copy: ownership.Copy{Gap: ownership.AllLost}}, snapshot, true)
			apply(m, ownership.OpMerge, nil)
			writeCount(m, 6, 3, 10)
			deposed := bookAt(2, 9, 80)
			deposed.version.head.Epoch = 1
			apply(m, ownership.OpMerge, deposed)
		}},
		"an intact copy ignores a damaged book without a head": {50, func(m *Machine) {
			damaged := restartedAt(1, true, Entry{mergedCounter, Value{End: never, Units: 80}})
			apply(m, ownership.OpMerge, damaged.Stray(now, 0))
		}},
		"or one that has lost the branches with its records": {50, func(m *Machine) {
			opened := version{head: Position{Chain: 1, Opened: 4, Term: 4}}
			head := Entry{newKey(kindHead, limiter.Subject{}, 0), opened.headValue()}
			damaged := restartedAt(1, true, head, Entry{mergedCounter, Value{End: never, Units: 80}})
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
	m.install(limiter.At(1), m.holding(0), bookAt(2, 5, 50), false, ownership.Complete)
	r := &Record{Position: bookAt(2, 7, 0).version.head, Changes: []Entry{{Key: mergedCounter}}}
	if m.applyRecord(r) || !m.Has(0) {
		t.Error("record 7 was applied after record 5")
	}
}

// A standby has five records, and was a complete copy until epoch 3. Its owner has two more.
func TestRecordsThatWaitedForTheStandbyAreNotMerged(t *testing.T) {
	now := limiter.At(1)
	owner := ownership.Copy{Role: ownership.Owner, Term: 10}
	for name, c := range map[string]struct {
		writtenIn         uint64
		damaged, refunded bool
		want              int64
	}{
		"the owner returns after a refund":        {writtenIn: 3, refunded: true, want: 10},
		"the owner's book is damaged":             {writtenIn: 3, damaged: true, want: 50},
		"the owner's book can win whole":          {writtenIn: 3, want: 80},
		"an evicted owner has gone on without it": {writtenIn: 4, refunded: true, want: 80},
		"a damaged owner has gone on without it":  {writtenIn: 4, damaged: true, want: 80},
	} {
		m := restartedAt(1, false)
		m.Apply(now, ownership.Op{Kind: ownership.OpInstall}, bookAt(2, 5, 50), false)
		m.Apply(now, ownership.Op{Kind: ownership.OpDemote, CompleteIn: ownership.Version{Epoch: 3}}, nil, true)
		m.Apply(now, ownership.Op{Kind: ownership.OpOpen, Copy: owner}, nil, true)
		if c.refunded {
			writeCount(m, owner.Term, 5, 10)
		}
		standby := reloaded(m, false).Stray(now, 0)

		m = restartedAt(1, false)
		m.Apply(now, ownership.Op{Kind: ownership.OpInstall}, bookAt(2, 6, 70), false)
		writeCount(m, 2, c.writtenIn, 80)
		deposed := reloaded(m, c.damaged).Stray(now, 0)

		for _, merged := range []*Book{combine(standby, deposed, 1, noPolicies), combine(deposed, standby, 1, noPolicies)} {
			if got := merged.entries.get(mergedCounter).Units; got != c.want {
				t.Errorf("%s: the count is %d, want %d", name, got, c.want)
			}
		}
	}
}

// A standby has restarted with five records, and is doubted. Its owner has a sixth, and returns later.
func TestADoubtedCopyStillOverrulesRecordsThatWaitedForIt(t *testing.T) {
	now := limiter.At(1)
	doubted := ownership.Copy{Role: ownership.Owner, Term: 10, Gap: ownership.AllLost}
	for refunded, want := range map[bool]int64{false: 80, true: 10} {
		m := restartedAt(1, false)
		m.Apply(now, ownership.Op{Kind: ownership.OpInstall}, bookAt(2, 5, 50), false)
		m.holding(0).installed = false // as after a restart
		m.Apply(now, ownership.Op{Kind: ownership.OpLabel, Copy: doubted, CompleteIn: ownership.Version{Epoch: 3}}, nil, false)
		if refunded {
			writeCount(m, doubted.Term, 5, 10)
		}
		standby := reloaded(m, false).Stray(now, 0)

		m = restartedAt(1, false)
		m.Apply(now, ownership.Op{Kind: ownership.OpInstall}, bookAt(2, 5, 50), false)
		writeCount(m, 2, 3, 80)
		owner := reloaded(m, false).Stray(now, 0)

		if got := combine(standby, owner, 1, noPolicies).entries.get(mergedCounter).Units; got != want {
			t.Errorf("refunded %t: the count is %d, want %d", refunded, got, want)
		}
	}
}

// writeCount makes a record as the owner in a term, after a voter was removed in an epoch.
func writeCount(m *Machine, term, epoch uint64, units int64) {
	m.chain = chainID(ownership.Chain{})
	m.removalEpochs[0] = epoch
	d := m.beginAs(limiter.At(1), ownership.Write{Term: term}, nil)
	d.set(mergedCounter, Value{End: never, Units: units})
	d.publish()
}

// reloaded returns a machine that has started from the first write of m.
func reloaded(m *Machine, damaged bool) *Machine {
	var entries []Entry
	for key, value := range m.TakeBatch() {
		entries = append(entries, Entry{key, value})
	}
	return restartedAt(1, damaged, entries...)
}

// Sequence numbers start again on a new branch, so a late ack of an earlier term can have a higher one.
func TestAckCountsOnlyInItsTerm(t *testing.T) {
	voter := ownership.Process{ID: 1, Instance: 1}
	core := newCore(t, voter)
	core.Step(1, ownership.Bootstrap{Wall: 1})
	m := restartedAt(1, false)
	m.Follow(limiter.At(1), core.Authority())
	write := ownership.Write{From: voter, Version: m.authority.Config(ownership.Primary).Version, Term: 6}
	d := m.beginAs(limiter.At(1), write, []ownership.ID{voter.ID})
	d.set(mergedCounter, Value{End: never, Units: 1})
	d.publish()
	c := d.await()
	m.TakeBatch()
	m.Written(limiter.At(1), nil)

	m.receiveAck(limiter.At(1), voter, Ack{Term: 2, Sequence: 9})
	if c.Finished {
		t.Fatal("an ack of term 2 has confirmed a record of term 6")
	}
	m.receiveAck(limiter.At(1), voter, Ack{Term: 6, Sequence: 1})
	if !c.Finished || c.Err != nil {
		t.Errorf("an ack of its own term has not confirmed the record: %v", c.Err)
	}
}

func newCore(t *testing.T, voter ownership.Process) *ownership.Machine {
	t.Helper()
	core, err := ownership.New(1, ownership.Options{
		Self: ownership.Identity{Process: voter, Name: "n1"}, Partitions: 1, Timing: ownership.NewTiming(time.Second, time.Hour),
	})
	testkit.Must(t, err)
	return core
}

func TestRecordsCarryTheEpochOfTheLatestRemoval(t *testing.T) {
	self := ownership.Identity{Process: ownership.Process{ID: 1, Instance: 1}, Name: "n1"}
	peer := ownership.Identity{Process: ownership.Process{ID: 2, Instance: 1}, Name: "n2"}
	core := newCore(t, self.Process)
	m := restartedAt(1, false)
	for _, step := range []struct {
		epoch uint64
		peer  ownership.Status
		want  uint64
	}{
		{2, ownership.Active, 2},
		{3, ownership.Leaving, 2},
		{4, ownership.Down, 4},
		{5, ownership.Active, 4},
		{7, ownership.Active, 7}, // epoch 6 may have had a further voter
	} {
		config := &ownership.Config{
			Version: ownership.Version{Epoch: step.epoch}, Lease: time.Second,
			Members: []ownership.Member{{Identity: self}, {Identity: peer, Status: step.peer}},
		}
		core.Step(1, &ownership.Message{From: peer.Process, To: self.Process, Config: config, Body: ownership.Refusal{}})
		m.Follow(limiter.At(1), core.Authority())
		m.beginAs(limiter.At(1), ownership.Write{Version: config.Version}, nil).publish()
		if got := m.holding(0).version.head.Epoch; got != step.want {
			t.Errorf("a record of epoch %d carries %d, want %d", step.epoch, got, step.want)
		}
	}
}

func TestRepeatBringsAMergeToTheReplicas(t *testing.T) {
	now := limiter.At(1)
	voter := ownership.Process{ID: 1, Instance: 1}
	core := newCore(t, voter)
	core.Step(1, ownership.Bootstrap{Wall: 1})
	owner := restartedAt(1, false)
	owner.Follow(now, core.Authority())
	chain := owner.authority.Config(ownership.Primary).Chain
	gap := ownership.Copy{Span: ownership.Span{Chain: chain}, Term: 6, Gap: ownership.AllLost}
	owner.Apply(now, ownership.Op{Kind: ownership.OpOpen, Copy: gap}, nil, false)
	replica := restartedAt(1, false)
	replica.Apply(now, ownership.Op{Kind: ownership.OpInstall, Copy: gap}, owner.Snapshot(gap), false)
	owner.Apply(now, ownership.Op{Kind: ownership.OpMerge, Copy: gap}, bookAt(2, 5, 50), false)

	owner.beginAs(now, ownership.Write{Term: gap.Term}, []ownership.ID{voter.ID}).publish()
	confirmed := replica.applyRecord(&owner.TakeMessages()[0].Records[0])
	if got := replica.holding(0).entries.get(mergedCounter).Units; !confirmed || got != 50 {
		t.Errorf("the replica has a count of %d, want 50; confirmed: %t", got, confirmed)
	}
}
