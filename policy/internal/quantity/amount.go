package quantity

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy/internal/usertext"
)

const (
	// AmountDecimals is the number of decimal places that an amount has.
	AmountDecimals = 6
	// Million is one unit of a currency, as an amount.
	Million = 1_000_000
	// MaxAmount is the largest amount: one billion units of a currency.
	MaxAmount = limiter.MaxCount
)

// ParseAmount parses a decimal that is exact to a millionth. It never rounds.
func ParseAmount(s string) (int64, error) {
	millionths, err := ParseMillionths(s)
	if err != nil {
		return 0, err
	}
	if !millionths.IsInt() {
		return 0, fmt.Errorf("must have at most %d decimal places, got %q", AmountDecimals, usertext.Clip(strings.TrimSpace(s)))
	}
	return millionths.Num().Int64(), nil
}

// ParseCharge parses a decimal that may have a sign of currency, and rounds it up to a millionth.
func ParseCharge(s, currency string) (int64, error) {
	millionths, err := parseMoney(s, currency)
	if err != nil {
		return 0, err
	}
	return RoundUp(millionths), nil
}

// FormatAmount returns a with two to six decimal places.
func FormatAmount(a int64) string {
	sign := ""
	n := uint64(a)
	if a < 0 {
		sign = "-"
		n = -n
	}
	fraction := strconv.FormatUint(Million+n%Million, 10)[1:]
	return sign + strconv.FormatUint(n/Million, 10) + "." + fraction[:2] + strings.TrimRight(fraction[2:], "0")
}
