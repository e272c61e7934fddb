package ownership

import (
	"slices"
	"testing"
)

func TestRemainingGap(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		since, removed uint64
		coverage       Coverage
		want           Gap
	}{
		"down after the gap began":            {1, 10, Coverage{}, Complete},
		"no stray":                            {1, 5, Coverage{}, AllLost},
		"stray older than the removal":        {1, 5, Coverage{4, 4}, AllLost},
		"stray as recent as the removal":      {1, 5, Coverage{5, 5}, Complete},
		"recent stray from disk":              {1, 5, Coverage{4, 5}, MemoryLost},
		"back in between, so removal unknown": {6, 5, Coverage{8, 8}, AllLost},
		"down since the chain began":          {1, 1, Coverage{8, 8}, AllLost},
	} {
		p := partition{Copy: Copy{Gap: AllLost, GapEpoch: 9}}
		config := &Config{Members: []Member{{Status: Active}, {Status: Down, Since: c.since, Removed: c.removed}}}
		if got := (&group{config: config}).remainingGap(&p, c.coverage); got != c.want {
			t.Errorf("%s: gap %d, want %d", name, got, c.want)
		}
	}
}

// recoverWith has n1, as one of three voters, recover from the given reports. The ring gives it every partition.
func recoverWith(g *group, reports ...Report) {
	for i, r := range reports {
		g.receiveReport(ID(i+1), r)
	}
	g.place(slices.Repeat([]string{"n1"}, len(g.partitions)))
}

func storedCopy(records uint64) Report {
	return Report{Copies: []ReportedCopy{{Role: Replica, Gap: MemoryLost, Term: 2, Records: records}}}
}

func TestTheFreshestCopyBecomesTheOwner(t *testing.T) {
	t.Parallel()
	inMemory := storedCopy(0)
	inMemory.Copies[0].GapEpoch = 1
	complete := Report{Copies: []ReportedCopy{{Role: Replica, Term: 2, GapEpoch: 1}}}
	for name, c := range map[string]struct {
		reports []Report
		want    ID
	}{
		"equal copies":             {[]Report{{}, storedCopy(5), storedCopy(5)}, 2},
		"an old disk":              {[]Report{{}, storedCopy(5), storedCopy(6)}, 3},
		"a copy that is in memory": {[]Report{{}, storedCopy(5), inMemory}, 3},
		"a complete copy":          {[]Report{{}, inMemory, complete}, 3},
	} {
		g := newDriver(t, options()).primary
		g.install(configOf(Active, Active, Active))
		recoverWith(g, c.reports...)
		if got := g.partitions[0].owner; got != c.want {
			t.Errorf("%s: the owner is member %d, want %d", name, got, c.want)
		}
	}
}

func TestAnOwnerReplacesACopyThatCameBack(t *testing.T) {
	t.Parallel()
	g := newDriver(t, options()).primary
	g.install(configOf(Active, Active, Active))
	p := &g.partitions[0]
	p.GapEpoch = 1
	g.setCopy(OpLabel, 0, Owner, 4, Complete)

	// Only one of the two is the standby.
	recoverWith(g, Report{Copies: []ReportedCopy{p.reported()}}, storedCopy(5), storedCopy(5))
	for _, id := range []ID{2, 3} {
		if r := p.replica(id); r == nil || r.state != syncing {
			t.Errorf("member %d gets no snapshot: %+v", id, p.replicas)
		}
	}
}
