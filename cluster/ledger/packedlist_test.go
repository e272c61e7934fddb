package ledger

import (
	"maps"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/murmurate/murmurate/limiter"
)

func TestUsageEntriesBehaveAsInAMap(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	var got entryMap
	want := make(map[Key]Value)
	change := func(key Key) {
		if random.IntN(3) == 0 {
			delete(want, key)
		} else {
			want[key] = Value{End: never, Units: random.Int64N(2), Extra: strings.Repeat("x", random.IntN(300))}
		}
		got.put(key, want[key])
	}
	for round := range 100 {
		clone := got.clone()
		cloned := maps.Clone(want)
		for range 20 {
			change(newKey(kindUsage, limiter.Subject{Hi: random.Uint64N(3), Lo: random.Uint64N(9)}, random.Uint64N(3)))
		}
		unseen := maps.Clone(want)
		for key, value := range got.all {
			if value != unseen[key] || value != got.get(key) {
				t.Fatalf("round %d: %v is repeated or wrong", round, key)
			}
			delete(unseen, key)
			change(key)
		}
		if len(unseen) > 0 || got.len() != len(want) || !maps.Equal(maps.Collect(clone.all), cloned) {
			t.Fatalf("round %d: %d entries were skipped, %d of %d are left, or the clone has changed", round, len(unseen), got.len(), len(want))
		}
	}
}
