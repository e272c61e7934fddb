package httpsyntax

import (
	"encoding/json"
	"strconv"
	"time"
)

// This file builds the header values and the JSON of responses with few allocations.
//
// A handler takes a buffer, and calls [AppendInt] or [AppendString] once for each field. The label
// is all the text before the value, such as `,"limit":` in JSON or ";q=" in a header. Labels are
// copied as they are, so the caller is responsible for the syntax around the values.

// AppendBool appends label and then v.
func AppendBool(b []byte, label string, v bool) []byte {
	return strconv.AppendBool(append(b, label...), v)
}

// AppendInt appends label and then v. It is small enough to inline, so the label is copied without
// a call.
func AppendInt(b []byte, label string, v int64) []byte {
	return AppendDecimal(append(b, label...), v)
}

// AppendDecimal appends v. It is faster than strconv.AppendInt, which copies the digits from a buffer.
// A decision has a dozen numbers, and many of them are 0 or 1.
func AppendDecimal(b []byte, v int64) []byte {
	switch {
	case v < 0:
		return strconv.AppendInt(b, v, 10)
	case v < 10:
		return append(b, '0'+byte(v))
	case v < 100:
		return append(b, threeDigits[v][1], threeDigits[v][2])
	case v >= 1000:
		b = AppendDecimal(b, v/1000)
	}
	last := &threeDigits[v%1000]
	return append(b, last[0], last[1], last[2])
}

// threeDigits has the numbers below 1,000, with leading zeros.
var threeDigits = func() (digits [1000][3]byte) {
	for n := range digits {
		digits[n] = [3]byte{'0' + byte(n/100), '0' + byte(n/10%10), '0' + byte(n%10)}
	}
	return digits
}()

// Ceil returns d in whole units, rounded up.
func Ceil(d, unit time.Duration) int64 {
	n := int64(d / unit)
	if d%unit > 0 {
		n++
	}
	return n
}

// AppendString appends label and then s, quoted as encoding/json would. It is much faster for names and
// structured headers, in which at most quotation marks need an escape.
func AppendString(b []byte, label, s string) []byte {
	b = append(b, label...)
	start := len(b)
	b = append(b, '"')
	copied := 0
	for i := range len(s) {
		if plainBytes[s[i]] {
			continue
		}
		if s[i] != '"' {
			quoted, _ := json.Marshal(s) // a string cannot fail
			return append(b[:start], quoted...)
		}
		b = append(b, s[copied:i]...)
		b = append(b, '\\')
		copied = i
	}
	b = append(b, s[copied:]...)
	return append(b, '"')
}

// AppendPlain is AppendString for a string that is known to need no escaping.
func AppendPlain(b []byte, label, s string) []byte {
	return append(append(append(append(b, label...), '"'), s...), '"')
}

// IsPlain reports whether s needs no escaping in JSON or in a structured header.
func IsPlain(s string) bool {
	for i := range len(s) {
		if !plainBytes[s[i]] {
			return false
		}
	}
	return true
}

var plainBytes = func() (plain [256]bool) {
	for c := ' '; c <= '~'; c++ {
		plain[c] = c != '"' && c != '\\' && c != '<' && c != '>' && c != '&'
	}
	return plain
}()
