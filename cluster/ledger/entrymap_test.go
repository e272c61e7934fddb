package ledger

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"strings"
	"testing"
)

func TestEntryMapActsLikeAMap(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	var got entryMap
	want := make(map[Key]Value)
	for i := range 20_000 {
		key := Key{Tag: random.Uint64N(200)}
		value := Value{End: random.Int64N(5), Units: int64(i), Extra: strings.Repeat(fmt.Sprint(random.IntN(50)), random.IntN(20))}
		got.put(key, value)
		want[key] = value
		if !value.Exists() {
			delete(want, key)
		}
		if i%1000 == 0 {
			original := got
			got = original.clone()
			original.put(key, Value{End: 1, Extra: "only in the original"})
		}
		if i%50 == 0 && !maps.Equal(maps.Collect(got.all), want) {
			t.Fatalf("the entries differ after %d changes", i+1)
		}
	}
	if size := got.extras.Cap(); size > 200*80 {
		t.Errorf("200 entries take %d bytes of extras", size)
	}
}
