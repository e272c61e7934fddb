package quantity

import (
	"math/big"
	"math/bits"
)

// Sum is a sum of units times prices that are whole millionths. It has 128 bits, and allocates nothing.
// The zero value is 0.
type Sum struct{ hi, lo uint64 }

// Plus returns s + units*price. Both factors must be 0 to MaxAmount, which is below 2^50.
func (s Sum) Plus(units, price int64) Sum {
	hi, lo := bits.Mul64(uint64(units), uint64(price))
	lo, carry := bits.Add64(s.lo, lo, 0)
	return Sum{hi: s.hi + hi + carry, lo: lo}
}

// Amount returns s/per, rounded up. per must be at least 1. ok is false if the amount exceeds MaxAmount.
func (s Sum) Amount(per int64) (amount int64, ok bool) {
	divisor := uint64(per)
	lo, carry := bits.Add64(s.lo, divisor-1, 0) // so that the division rounds up
	hi := s.hi + carry
	if hi >= divisor {
		return 0, false // the quotient needs more than 64 bits
	}
	quotient, _ := bits.Div64(hi, lo, divisor)
	return int64(quotient), quotient <= MaxAmount
}

// FineSum is like [Sum] for prices that may be finer than a millionth. It is slower, and must not be copied.
type FineSum struct{ millionths big.Rat }

// Add adds units*price to s.
func (s *FineSum) Add(units int64, price *big.Rat) {
	product := big.NewRat(units, 1)
	product.Mul(product, price)
	s.millionths.Add(&s.millionths, product)
}

// Amount is like [Sum.Amount].
func (s *FineSum) Amount(per int64) (amount int64, ok bool) {
	quotient := big.NewRat(per, 1)
	quotient.Quo(&s.millionths, quotient)
	if quotient.Cmp(big.NewRat(MaxAmount, 1)) > 0 {
		return 0, false
	}
	return RoundUp(quotient), true
}
