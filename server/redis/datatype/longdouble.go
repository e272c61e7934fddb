package datatype

import (
	"cmp"
	"math/big"
	"strconv"
	"strings"

	"github.com/murmurate/murmurate/server/redis/internal/protocol"
)

// Redis computes INCRBYFLOAT with C's long double. These are its bounds on x86-64, with exponents
// as in [big.Float.MantExp]. Subnormal numbers keep all 64 bits here, but they print as 0 anyway.
const (
	longBits               = 64
	minLongExp, maxLongExp = -16445, 16384
	// maxLongText is the longest number that Redis reads. No long double has a larger decimal exponent.
	maxLongText = 5<<10 - 1
)

// ParseLongDouble reads an operand of INCRBYFLOAT. The result can be infinite.
func ParseLongDouble(s string) (*big.Float, bool) {
	f := new(big.Float).SetPrec(longBits)
	if n, ok := protocol.ParseInt(s); ok {
		return f.SetInt64(n), true
	}
	if len(s) > maxLongText {
		return nil, false
	}
	if _, ok := parseDouble(s); !ok {
		return nil, false
	}
	mantissa, exponent, base := splitNumber(s)
	if strings.HasPrefix(mantissa, "inf") {
		return f.SetInf(s[0] == '-'), true
	}
	whole, fraction, _ := strings.Cut(mantissa, ".")
	digits, _ := new(big.Int).SetString(whole+fraction, base)
	if digits.Sign() == 0 {
		return f, true
	}
	if s[0] == '-' {
		digits.Neg(digits)
	}
	exp, _ := strconv.ParseInt(cmp.Or(exponent, "0"), 10, 24) // saturates far out of range

	// big.Float's own parser rounds twice. Here, only the last operation rounds.
	exact := new(big.Float).SetInt(digits)
	switch scale := exp - int64(len(fraction)); {
	case base == 16:
		f.SetMantExp(f.Set(exact), int(exp)-4*len(fraction))
	case scale > maxLongText || scale < -2*maxLongText:
		return nil, false
	case scale < 0:
		f.Quo(exact, powerOfTen(-scale))
	default:
		f.Mul(exact, powerOfTen(scale))
	}
	return f, minLongExp <= f.MantExp(nil) && f.MantExp(nil) <= maxLongExp
}

func powerOfTen(n int64) *big.Float {
	return new(big.Float).SetInt(new(big.Int).Exp(big.NewInt(10), big.NewInt(n), nil))
}

// AddLongDoubles returns a + b, or fails if that is not finite.
func AddLongDoubles(a, b *big.Float) (*big.Float, protocol.Failure) {
	if !a.IsInf() && !b.IsInf() {
		if sum := new(big.Float).SetPrec(longBits).Add(a, b); sum.MantExp(nil) <= maxLongExp {
			return sum, ""
		}
	}
	return nil, "ERR increment would produce NaN or Infinity"
}

// FormatLongDouble returns a finite f as INCRBYFLOAT does: with up to 17 decimals and no exponent.
func FormatLongDouble(f *big.Float) string {
	if n, accuracy := f.Int64(); f.IsInt() && accuracy == big.Exact {
		return strconv.FormatInt(n, 10)
	}
	if f.MantExp(nil) < -longBits {
		return "0" // Text would compute thousands of digits first
	}
	text := strings.TrimSuffix(strings.TrimRight(f.Text('f', 17), "0"), ".")
	if text == "-0" {
		return "0"
	}
	return text
}
