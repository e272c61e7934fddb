package ownership

import "testing"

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
		p := partition{Copy: Copy{Gap: AllLost, GapEpoch: 9}, coverage: c.coverage}
		config := &Config{Members: []Member{{Status: Active}, {Status: Down, Since: c.since, Removed: c.removed}}}
		if got := p.remainingGap(config); got != c.want {
			t.Errorf("%s: gap %d, want %d", name, got, c.want)
		}
	}
}
