package limiter

import (
	"math/rand/v2"
	"testing"

	"github.com/murmurate/murmurate/internal/testkit"
)

// Prefetching the wrong address changes no result, so this test compares addresses.
func TestPrefetchCoversMostCells(t *testing.T) {
	t.Parallel()
	random := rand.New(rand.NewPCG(1, 2))
	limit := PerMinute(1)
	table := NewTestTable(TableOptions{Partitions: 4})
	subjects := make([]Subject, 20_000)
	call := Call{Charges: []Charge{{Limit: &limit, Tag: 7, Cost: 1}}}
	for i := range subjects {
		subjects[i] = Subject{random.Uint64(), random.Uint64()}
		call.Subject = subjects[i]
		table.Prefetch(call.Subject, 7) // the first calls find shards without cells
		testkit.Must(t, table.Do(At(0), &call, make([]Result, 1)))
	}
	hits := 0
	for _, subject := range subjects {
		s := table.shardOf(subject)
		_, half := s.addresses.of(cellKeyOf(subject, 7).hash())
		if addressOf(s.cells.at(s.find(subject, &call.Charges[0])))-half < halfBytes {
			hits++
		}
	}
	if hits < len(subjects)*3/4 {
		t.Errorf("%d of %d", hits, len(subjects))
	}
}
