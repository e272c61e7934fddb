package quantity

import (
	"math/big"
	"testing"
)

func TestSumsRoundUpOnceAndAreBounded(t *testing.T) {
	t.Parallel()
	const tooLarge = -1
	for _, c := range []struct{ terms, units, price, per, want int64 }{
		{0, 0, 0, 7, 0},
		{3, 1, 1, 3, 1},
		{4, 1, 1, 3, 2},
		{1, MaxAmount, MaxAmount, MaxAmount, MaxAmount},
		{1, MaxAmount, MaxAmount, MaxAmount - 1, tooLarge},
		{1, MaxAmount, MaxAmount, 1, tooLarge},
		{2, 1 << 32, 1 << 31, 1 << 32, 1 << 32},     // adding carries into the high word
		{1, 1<<32 - 1, 1<<32 + 1, 1 << 32, 1 << 32}, // rounding does
	} {
		var whole Sum
		var fine FineSum
		for range c.terms {
			whole = whole.Plus(c.units, c.price)
			fine.Add(c.units, big.NewRat(c.price, 1))
		}
		for name, amount := range map[string]func(int64) (int64, bool){"Sum": whole.Amount, "FineSum": fine.Amount} {
			got, ok := amount(c.per)
			if !ok {
				got = tooLarge
			}
			if got != c.want {
				t.Errorf("%s of %+v: got %d", name, c, got)
			}
		}
	}
}
