package replication

import (
	"strings"
	"testing"
	"time"

	"github.com/murmurate/murmurate/cluster/ownership"
)

func TestDiskJudge(t *testing.T) {
	t.Parallel()
	const broken, mended = "xxxxxxxx", "xxxxxxxx......"
	for name, c := range map[string]struct {
		rounds string // x is bad
		want   ownership.DiskState
	}{
		"one slow write":     {"xxxxxx", ownership.DiskSuspect},
		"rare failures":      {strings.Repeat("xxx....", 20), ownership.DiskWorks},
		"mostly failures":    {strings.Repeat("xxx.", 4), ownership.DiskBroken},
		"works now and then": {broken + strings.Repeat("x.....", 20), ownership.DiskBroken},
		"mended":             {mended, ownership.DiskWorks},
		"relapse":            {mended + mended, ownership.DiskBroken},
		"mended again":       {mended + mended + "......", ownership.DiskWorks},
		"much later":         {mended + strings.Repeat(".", 1000) + mended, ownership.DiskWorks},
	} {
		var judge diskJudge
		for _, round := range c.rounds {
			if round == 'x' {
				judge.badRound()
			} else {
				judge.goodRound()
			}
		}
		if judge.state != c.want {
			t.Errorf("%s: state %d, want %d", name, judge.state, c.want)
		}
	}
}

func TestNodeWithAHungDiskStandsDown(t *testing.T) {
	inPair(t, func(m *mesh, a, b *meshNode) {
		hangFor := func(d time.Duration) {
			b.disk.stalled.Store(true)
			call, results := a.counter(m.t, ownership.Durable).call(1)
			if _, err := a.owner.Do(call, results); err != nil {
				m.t.Fatal(err)
			}
			time.Sleep(d)
			b.disk.stalled.Store(false)
		}
		before := a.published.Load().Config(ownership.Primary)
		hangFor(3 * time.Second)
		time.Sleep(5 * time.Second)
		if a.published.Load().Config(ownership.Primary) != before {
			m.t.Error("one slow write has changed the members")
		}
		hangFor(6 * time.Second)
		if b.published.Load().IsVoter() {
			m.t.Error("b is still a voter")
		}
		time.Sleep(6 * time.Second)
		if trouble := b.Trouble(); trouble != "" {
			m.t.Errorf("b has not returned: %s", trouble)
		}
	})
}
