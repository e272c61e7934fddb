package store

import (
	"math"
	"testing"

	"github.com/murmurate/murmurate/cluster/ledger"
	"github.com/murmurate/murmurate/limiter"
)

func TestEntryValuesAreReadAsWritten(t *testing.T) {
	t.Parallel()
	for _, end := range []int64{-1e9, 1, 1.8e18, 1.8e18 + 1, math.MaxUint32 * 1e9, (math.MaxUint32 + 1) * 1e9, limiter.LifetimeEnd} {
		for _, units := range []int64{math.MinInt64, 0, 1, math.MaxInt64} {
			want := ledger.Value{End: end, Units: units, Extra: "\x00fields"}
			stored := appendValue(nil, want)
			if got, ok := decodeValue(stored); !ok || got != want {
				t.Errorf("%+v is read as %+v, %t", want, got, ok)
			}
			for size := range len(stored) - len(want.Extra) {
				if got, ok := decodeValue(stored[:size]); ok || got.Exists() {
					t.Errorf("the first %d bytes of %+v are read as %+v, %t", size, want, got, ok)
				}
			}
		}
	}
}
