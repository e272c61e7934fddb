package limiter

import (
	"math/big"
	"testing"
)

func TestUint128(t *testing.T) {
	t.Parallel()
	numbers := []uint64{0, 1, 2, 3, 999_999_937, 1 << 32, 1<<50 - 1, 1 << 62, 1<<63 - 1, 1 << 63, 1<<64 - 1}

	// Half the product of these two is 2^64-1 with a remainder, so rounding it up must not wrap to 0.
	numbers = append(numbers, 31, (1<<65-1)/31)

	asBig := func(x uint128) *big.Int {
		b := new(big.Int).SetUint64(x.hi)
		return b.Lsh(b, 64).Add(b, new(big.Int).SetUint64(x.lo))
	}
	for _, a := range numbers {
		for _, b := range numbers {
			for _, d := range numbers {
				x := mul128(a, b)
				y := mul128(b, d)
				checkUint128(t, x, y, d, asBig)
			}
		}
	}
}

func checkUint128(t *testing.T, x, y uint128, d uint64, asBig func(uint128) *big.Int) {
	t.Helper()
	bx := asBig(x)
	by := asBig(y)
	bd := new(big.Int).SetUint64(d)
	if x.exceeds(y) != (bx.Cmp(by) > 0) || x.isZero() != (bx.Sign() == 0) {
		t.Errorf("%v against %v", bx, by)
	}
	if sum := new(big.Int).Add(bx, by); sum.BitLen() <= 128 && asBig(x.add(y)).Cmp(sum) != 0 {
		t.Errorf("%v + %v = %v", bx, by, asBig(x.add(y)))
	}
	difference := new(big.Int).Sub(bx, by)
	if difference.Sign() < 0 {
		difference.SetInt64(0)
	}
	if asBig(x.sub(y)).Cmp(difference) != 0 {
		t.Errorf("%v - %v = %v", bx, by, asBig(x.sub(y)))
	}
	want := big.NewInt(1<<63 - 1)
	switch {
	case bx.Sign() == 0:
		want.SetInt64(0)
	case d > 0:
		up := new(big.Int).Div(new(big.Int).Add(bx, new(big.Int).Sub(bd, big.NewInt(1))), bd)
		if up.Cmp(want) < 0 {
			want = up
		}
	}
	if got := int64(x.durationUp(d)); got != want.Int64() {
		t.Errorf("%v / %d rounded up = %d, want %v", bx, d, got, want)
	}
}
