package policy

import (
	"fmt"
	"strings"
)

// ParseSignedSize is [ParseSize] with an optional sign, as in -1.5k.
func ParseSignedSize(text string) (int64, error) { return parseSigned(text, ParseSize) }

// ParseSignedCharge is [ParseCharge] with an optional sign, as in -$5 or $-5. It rounds away from
// zero, so that subtracting a charge undoes it.
func ParseSignedCharge(currency, text string) (Amount, error) {
	return parseSigned(text, func(rest string) (Amount, error) { return ParseCharge(currency, rest) })
}

func parseSigned[N ~int64](text string, parseUnsigned func(string) (N, error)) (N, error) {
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
