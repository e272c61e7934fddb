package limiter

import (
	"math/rand/v2"
	"testing"
)

// No answer shows whether the right memory is fetched.
func TestMostSlotsAreWhereTheyAreFetched(t *testing.T) {
	t.Parallel()
	random, limit := rand.New(rand.NewPCG(1, 2)), PerMinute(1)
	table, subjects := NewTable(TableOptions{Partitions: 4}), make([]Subject, 20_000)
	call := Call{Charges: []Charge{{Limit: &limit, Tag: 7, Cost: 1}}}
	for i := range subjects {
		subjects[i] = Subject{random.Uint64(), random.Uint64()}
		call.Subject = subjects[i]
		table.Prefetch(call.Subject, 7) // at first of a shard without memory
		if err := table.Do(At(0), &call, make([]Result, 1)); err != nil {
			t.Fatal(err)
		}
	}
	there := 0
	for _, subject := range subjects {
		s := table.shardOf(subject)
		_, half := s.addresses.of(slotKeyOf(subject, 7).hash())
		if addressOf(s.slots.at(s.find(subject, &call.Charges[0])))-half < halfBytes {
			there++
		}
	}
	if there < len(subjects)*3/4 {
		t.Errorf("%d of %d", there, len(subjects))
	}
}
