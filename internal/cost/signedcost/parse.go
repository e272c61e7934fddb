package signedcost

import (
	"fmt"
	"strings"

	"github.com/murmurate/murmurate/policy"
)

// ParseSize is [policy.ParseSize] with an optional sign, as in -1.5k.
func ParseSize(text string) (int64, error) { return parse(text, policy.ParseSize) }

// ParseCharge is [policy.ParseCharge] with an optional sign, as in -$5 or $-5. It rounds away from
// zero, so that subtracting a charge undoes it.
func ParseCharge(currency, text string) (policy.Amount, error) {
	return parse(text, func(rest string) (policy.Amount, error) { return policy.ParseCharge(currency, rest) })
}

func parse[N ~int64](text string, parseUnsigned func(string) (N, error)) (N, error) {
	text = strings.ReplaceAll(text, "\u2212", "-") // the typographic minus sign

	// A sign after the first digit belongs to an exponent, as in 1.5e-07.
	first := strings.IndexAny(text, "+-.0123456789")
	hasSign := first >= 0 && (text[first] == '+' || text[first] == '-')
	if !hasSign {
		return parseUnsigned(text)
	}
	n, err := parseUnsigned(text[:first] + text[first+1:])
	if err != nil {
		return 0, fmt.Errorf("%w (after the sign)", err)
	}
	if text[first] == '-' {
		return -n, nil
	}
	return n, nil
}
