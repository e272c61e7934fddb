package lua

import (
	"errors"
	"math"
	"strconv"
	"strings"

	lua "github.com/yuin/gopher-lua"

	"github.com/murmurate/murmurate/server/redis/internal/protocol"
)

const whitespace = " \t\n\v\f\r"

// parseNumber accepts what C's strtod does, with spaces around it.
func parseNumber(s string) (float64, bool) {
	if n, ok := protocol.ParseInt(s); ok {
		return float64(n), true
	}
	s = strings.Trim(cString(s), whitespace)
	digits, sign := cutSign(s)
	switch {
	case strings.Contains(s, "_"):
		return 0, false
	case protocol.Is(digits, "nan"):
		return math.Copysign(math.NaN(), sign), true
	case hasHexPrefix(digits) && !strings.ContainsAny(s, "pP"):
		s += "p0"
	}
	n, err := strconv.ParseFloat(s, 64)
	return n, err == nil || errors.Is(err, strconv.ErrRange)
}

func cutSign(s string) (digits string, sign float64) {
	if rest, ok := strings.CutPrefix(s, "-"); ok {
		return rest, -1
	}
	return strings.TrimPrefix(s, "+"), 1
}

func hasHexPrefix(s string) bool { return len(s) > 2 && protocol.Is(s[:2], "0x") }

func isFinite(n float64) bool { return math.Abs(n) <= math.MaxFloat64 }

// formatNumber is C's %.14g.
func formatNumber(n float64) string {
	switch {
	case n != 0 && math.Abs(n) < 1e14 && n == math.Trunc(n):
		return strconv.FormatInt(int64(n), 10)
	case isFinite(n):
		return strconv.FormatFloat(n, 'g', 14, 64)
	case math.Signbit(n):
		return "-" + formatNumber(math.Abs(n))
	case math.IsNaN(n):
		return "nan"
	}
	return "inf"
}

// truncate converts n as C does on x86-64. Go leaves the result open if n is out of range.
func truncate(n float64) int64 {
	if math.Abs(n) < 1<<63 {
		return int64(n)
	}
	return math.MinInt64
}

// truncateUnsigned is truncate for C's unsigned long.
func truncateUnsigned(n float64) uint64 {
	if n >= 1<<63 {
		return uint64(truncate(n-(1<<63))) ^ 1<<63
	}
	return uint64(truncate(n))
}

// toNumber converts a number or a numeric string.
func (m *machine) toNumber(v value) (float64, bool) {
	switch v := v.(type) {
	case lua.LNumber:
		return float64(v), true
	case lua.LString:
		m.spend(numberSteps + len(v))
		n, ok := parseNumber(string(v))
		if size := math.Abs(n); ok && (len(v) > 24 || size > 1e30 || (size < 1e-30 && strings.ContainsAny(string(v), "eE"))) {
			m.spend(2000) // strconv may have needed arbitrary precision
		}
		return n, ok
	}
	return 0, false
}

// asText converts a string or a number.
func asText(v value) (string, bool) {
	switch v := v.(type) {
	case lua.LString:
		return string(v), true
	case lua.LNumber:
		return formatNumber(float64(v)), true
	}
	return "", false
}

// toText is asText, charged to the run.
func (m *machine) toText(v value) (string, bool) {
	if _, ok := v.(lua.LNumber); ok {
		m.spend(numberSteps)
	}
	return asText(v)
}

// describe is tostring without metamethods.
func describe(v value) string {
	if s, ok := asText(v); ok {
		return s
	}
	return v.String()
}
