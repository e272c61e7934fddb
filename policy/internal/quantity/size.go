package quantity

import (
	"cmp"
	"fmt"
	"regexp"
	"strconv"
	"strings"

	"github.com/murmurate/murmurate/policy/internal/usertext"
)

// sizeExponents are the powers of ten that the suffixes of a size stand for.
var sizeExponents = map[string]int{"k": 3, "K": 3, "M": 6, "g": 9, "G": 9}

// sizeForm captures the integer part, the fraction, the exponent and the suffix.
var sizeForm = regexp.MustCompile(`^([0-9]+(?:_[0-9]+)*)(?:\.([0-9]+))?(?:[eE]([+-]?[0-9]{1,3})| ?([kKmMgG]))?$`)

// ParseSize parses a whole, non-negative number such as "250" or "1.5M". The comment of
// policy.ParseSize has the rules.
func ParseSize(s string) (int64, error) {
	s = strings.TrimSpace(s)
	if IsDigits(s) && s[0] != '0' {
		return ParseSaturating(s), nil
	}
	parts := sizeForm.FindStringSubmatch(ungroup(s))
	switch {
	case strings.HasPrefix(s, "-"):
		return 0, fmt.Errorf("must not be negative, got %q", usertext.Clip(s))
	case oneSeparator.MatchString(s):
		return 0, fmt.Errorf("%q has an ambiguous separator: write a whole number without it, such as %s", usertext.Clip(s), usertext.Clip(separators.Replace(s)))
	case parts == nil:
		return 0, errNotWhole(s)
	case len(parts[1]) > 1 && s[0] == '0':
		return 0, fmt.Errorf("must not begin with 0, got %q", usertext.Clip(s))
	case parts[4] == "m":
		return 0, fmt.Errorf("%q is ambiguous: write %sM for millions", usertext.Clip(s), usertext.Clip(strings.TrimRight(s, " m")))
	}
	n, exact := scale(parts)
	if !exact {
		return 0, errNotWhole(s)
	}
	return n, nil
}

// scale returns the number that sizeForm captured in parts. exact is
// false if that is not a whole number. It shifts digits, because floating point would round.
func scale(parts []string) (n int64, exact bool) {
	digits := strings.ReplaceAll(parts[1], "_", "") + parts[2]
	significant := strings.TrimRight(digits, "0")
	exponent, _ := strconv.Atoi(cmp.Or(parts[3], "0")) // at most three digits
	zeros := exponent + sizeExponents[parts[4]] - len(parts[2]) + len(digits) - len(significant)
	switch {
	case significant == "":
		return 0, true
	case zeros < 0:
		return 0, false
	}
	return ParseSaturating(significant + strings.Repeat("0", zeros)), true
}

func errNotWhole(s string) error {
	return fmt.Errorf("must be a whole number such as 250, 10k, 5M or 1G, got %q", usertext.Clip(s))
}

// ParseSaturating returns the value of digits, or math.MaxInt64 if it is larger.
func ParseSaturating(digits string) int64 {
	n, _ := strconv.ParseInt(digits, 10, 64) // a range error comes with the nearest value
	return n
}

// IsDigits reports whether s is one ASCII digit or more.
func IsDigits(s string) bool {
	for i := range len(s) {
		if s[i] < '0' || s[i] > '9' {
			return false
		}
	}
	return s != ""
}

// IsDecimal reports whether s is digits, with an optional point and fraction.
func IsDecimal(s string) bool {
	whole, fraction, ok := strings.Cut(s, ".")
	return IsDigits(whole) && (!ok || IsDigits(fraction))
}
