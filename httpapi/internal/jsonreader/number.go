package jsonreader

import (
	"strconv"
	"strings"
)

// parseWhole reads a valid JSON number whose value is whole, such as 100, 100.0
// or 1e2. Its errors are those of strconv.ParseInt; a fraction is
// strconv.ErrSyntax. It works on the digits because float64 would round, and
// big.Rat would compute 1e999999.
func parseWhole(raw []byte) (int64, error) {
	if n, err := strconv.ParseInt(string(raw), 10, 64); err == nil {
		return n, nil
	}
	mantissa, exponent, _ := strings.Cut(strings.ToLower(string(raw)), "e")
	whole, fraction, _ := strings.Cut(mantissa, ".")
	digits := strings.TrimRight(whole+fraction, "0")
	if digits == "" || digits == "-" {
		return 0, nil
	}
	zeros, _ := strconv.ParseInt(exponent, 10, 32) // 0 if absent, the nearest value if out of range
	zeros += int64(len(whole) - len(digits))
	if zeros < 0 {
		return 0, strconv.ErrSyntax
	}
	const overflows = 19 // zeros that take any digit beyond int64
	return strconv.ParseInt(digits+strings.Repeat("0", int(min(zeros, overflows))), 10, 64)
}
