package quantity

import (
	"fmt"
	"regexp"
)

// maybeThousands matches an amount such as 2.500, whose point probably separates thousands.
var maybeThousands = regexp.MustCompile(`^[1-9][0-9]{0,2}\.[0-9]{2}0$`)

// ParseCount parses a count or a burst. It is an amount of money unless currency is empty.
func ParseCount(written, currency string) (int64, error) {
	written, err := withoutSign(written, currency)
	if err != nil {
		return 0, err
	}
	if currency == "" {
		return ParseSize(written)
	}
	amount, err := ParseAmount(written)
	if maybeThousands.MatchString(written) {
		return 0, fmt.Errorf("%q has an ambiguous separator: write %v or %s", written, FormatAmount(amount), separators.Replace(written))
	}
	return amount, err
}

// HasFraction reports whether s is a decimal with a point that is unlikely to separate thousands.
func HasFraction(s string) bool {
	return IsDecimal(s) && !IsDigits(s) && !maybeThousands.MatchString(s)
}
