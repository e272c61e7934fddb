package quantity

import (
	"cmp"
	"fmt"
	"math/big"
	"regexp"
	"strings"

	"github.com/murmurate/murmurate/policy/internal/usertext"
)

// maxDecimalBytes bounds the work of parsing an amount. Any float64 fits, written out in full.
const maxDecimalBytes = 1200

// ParseMillionths returns the exact number of millionths in a decimal from 0 to one billion.
func ParseMillionths(s string) (*big.Rat, error) {
	s = strings.TrimSpace(s)
	if len(s) > maxDecimalBytes {
		return nil, fmt.Errorf("must have at most %d digits, got %q", maxDecimalBytes, usertext.Clip(s))
	}
	number := ungroup(s)
	if strings.HasPrefix(number, ".") {
		number = "0" + number
	}
	parts := sizeForm.FindStringSubmatch(number)
	switch {
	case strings.HasPrefix(s, "-"):
		return nil, fmt.Errorf("must not be negative, got %q", usertext.Clip(s))
	case oneComma.MatchString(s):
		asFraction := strings.TrimSuffix(strings.Replace(s, ",", ".", 1), "0")
		return nil, fmt.Errorf("%q has an ambiguous separator: write %s or %s", s, asFraction, separators.Replace(s))
	case parts == nil, parts[4] == "m", len(parts[1]) > 1 && s[0] == '0':
		return nil, fmt.Errorf("must be an amount such as 1249.50, with a point before the fraction, got %q", usertext.Clip(s))
	}
	whole := strings.ReplaceAll(parts[1], "_", "")
	n, _ := new(big.Rat).SetString(whole + "." + parts[2] + "e" + cmp.Or(parts[3], "0")) // sizeForm has checked it
	for range AmountDecimals + sizeExponents[parts[4]] {
		n.Mul(n, big.NewRat(10, 1))
	}
	if n.Cmp(big.NewRat(MaxAmount, 1)) > 0 {
		return nil, fmt.Errorf("must be at most %v, got %q", FormatAmount(MaxAmount), usertext.Clip(s))
	}
	return n, nil
}

// RoundUp returns the smallest amount that is not below millionths, which is 0 to MaxAmount.
func RoundUp(millionths *big.Rat) int64 {
	whole := new(big.Int).Quo(millionths.Num(), millionths.Denom()).Int64()
	if millionths.IsInt() {
		return whole
	}
	return whole + 1
}

var (
	// oneComma matches a number such as 1,500, which is one and a half in many countries.
	oneComma = regexp.MustCompile(`^[1-9]\d{0,2},\d{3}$`)
	// groupings match the ways to separate thousands, and capture the whole part and the fraction.
	groupings = []*regexp.Regexp{
		regexp.MustCompile(`^([1-9]\d{0,2}(?:,\d{3})+)(?:\.(\d+))?$`),
		regexp.MustCompile(`^([1-9]\d{0,2}(?:\.\d{3})+)(?:,(\d+))?$`),
		regexp.MustCompile(`^([1-9]\d{0,2}(?:['’ \x{a0}\x{202f}]\d{3})+)(?:[.,](\d+))?$`),
		regexp.MustCompile(`^([1-9]\d?(?:,\d{2})+,\d{3})(?:\.(\d+))?$`), // as in India
	}
	// oneSeparator matches a number whose point or comma may also begin a fraction.
	oneSeparator = regexp.MustCompile(`^[1-9]\d{0,2}[.,]\d{3}$`)
	separators   = strings.NewReplacer(".", "", ",", "", "'", "", "’", "", " ", "", "\u00a0", "", "\u202f", "")
)

// ungroup removes thousands separators that have only one reading, as in 1,000.50 or 1.000.000.
// It returns any other text unchanged.
func ungroup(s string) string {
	if oneSeparator.MatchString(s) {
		return s
	}
	for _, form := range groupings {
		parts := form.FindStringSubmatch(s)
		if parts != nil {
			return strings.TrimSuffix(separators.Replace(parts[1])+"."+parts[2], ".")
		}
	}
	return s
}
