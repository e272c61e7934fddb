package datatype

import (
	"errors"
	"math"
	"strconv"
	"strings"

	"github.com/murmurate/murmurate/server/redis/internal/protocol"
)

// parseDouble accepts the syntax of C's strtod, except for spaces and NaN. A number that is out of
// range becomes zero or infinite.
func parseDouble(s string) (float64, bool) {
	if n, ok := protocol.ParseInt(s); ok {
		return float64(n), true
	}
	if strings.ContainsAny(s, "xX") && !strings.ContainsAny(s, "pP") {
		s += "p0"
	}
	f, err := strconv.ParseFloat(s, 64)
	return f, (err == nil || errors.Is(err, strconv.ErrRange)) && !math.IsNaN(f) && !strings.Contains(s, "_")
}

// splitNumber splits text that parseDouble accepts. The mantissa is in lower case, without a sign or 0x.
func splitNumber(s string) (mantissa, exponent string, base int) {
	s = strings.ToLower(strings.TrimLeft(s, "+-"))
	if digits, ok := strings.CutPrefix(s, "0x"); ok {
		mantissa, exponent, _ = strings.Cut(digits, "p")
		return mantissa, exponent, 16
	}
	mantissa, exponent, _ = strings.Cut(s, "e")
	return mantissa, exponent, 10
}

// parseScore reads a score, which must be in the range of a double.
func parseScore(s string) (float64, bool) {
	f, ok := parseDouble(s)
	if ok && (f == 0 || math.IsInf(f, 0)) {
		mantissa, _, _ := splitNumber(s)
		ok = strings.HasPrefix(mantissa, "inf") || strings.Trim(mantissa, "0.") == ""
	}
	return f, ok
}

// parseBound reads one end of a range of scores. Redis reads it as a C string, which may be empty,
// begin with spaces or be out of range.
func parseBound(s string) (float64, bool) {
	s, _, _ = strings.Cut(s, "\x00")
	if s == "" {
		return 0, true
	}
	return parseDouble(strings.TrimLeft(s, " \t\n\v\f\r"))
}
