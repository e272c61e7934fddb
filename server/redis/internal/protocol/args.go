package protocol

import (
	"math"
	"strings"
)

// ParseInt accepts what Redis does: only the text that formatting an int64 gives.
func ParseInt(s string) (int64, bool) {
	digits, negative := strings.CutPrefix(s, "-")
	if digits == "" || len(digits) > 19 || digits[0] == '0' {
		return 0, s == "0"
	}
	var n uint64
	for i := range len(digits) {
		digit := digits[i] - '0'
		if digit > 9 {
			return 0, false
		}
		n = n*10 + uint64(digit)
	}
	if negative {
		return -int64(n), n <= -math.MinInt64
	}
	return int64(n), n <= math.MaxInt64
}

// Is reports whether arg is the given lower-case keyword, in any ASCII case.
func Is(arg, keyword string) bool {
	if len(arg) != len(keyword) {
		return false
	}
	for i := range len(arg) {
		if Lower(arg[i]) != keyword[i] {
			return false
		}
	}
	return true
}

// Lower converts an ASCII letter to lower case.
func Lower(char byte) byte {
	if 'A' <= char && char <= 'Z' {
		return char + 'a' - 'A'
	}
	return char
}
