package accesslog

import (
	"strconv"
	"strings"
	"unicode/utf16"
	"unicode/utf8"
)

const bom = "\ufeff"

func isDigit(c byte) bool  { return c-'0' <= 9 }
func isLetter(c byte) bool { return c|0x20-'a' <= 'z'-'a' }

// cutDigits splits s after its leading digits.
func cutDigits(s string) (digits, rest string) {
	i := 0
	for i < len(s) && isDigit(s[i]) {
		i++
	}
	return s[:i], s[i:]
}

func allDigits(s string) bool {
	digits, rest := cutDigits(s)
	return digits != "" && rest == ""
}

// number returns the value of at most 18 digits.
func number[T int | int64](digits string) (n T) {
	for i := range len(digits) {
		n = n*10 + T(digits[i]-'0')
	}
	return n
}

func skipSpaces(s string) string {
	for s != "" && s[0] == ' ' {
		s = s[1:]
	}
	return s
}

func isBlank(c byte) bool { return c == ' ' || c == '\t' }

func skipBlanks(s string) string {
	for s != "" && isBlank(s[0]) {
		s = s[1:]
	}
	return s
}

// cutWord splits s at its first run of spaces. Words are short, so a loop beats IndexByte.
func cutWord(s string) (word, rest string) {
	for i := range len(s) {
		if s[i] == ' ' {
			return s[:i], skipSpaces(s[i+1:])
		}
	}
	return s, ""
}

// skipWords returns s without its first n words.
func skipWords(s string, n int) string {
	for range n {
		_, s = cutWord(s)
	}
	return s
}

// closingQuote returns the index of the first quote in s that no backslash escapes, or -1.
func closingQuote(s string) int {
	for from := 0; ; {
		i := strings.IndexByte(s[from:], '"')
		if i < 0 {
			return -1
		}
		i += from
		escapes := 0
		for escapes < i && s[i-escapes-1] == '\\' {
			escapes++
		}
		if escapes%2 == 0 {
			return i
		}
		from = i + 1
	}
}

// cutValue returns the first word or quoted string of s, with its escapes as they are. Some
// servers do not escape quotes, so only a quote that ends a word closes a string. A string
// that is not closed extends to the end.
func cutValue(s string) (value, rest string) {
	if !isQuoted(s) {
		return cutWord(s)
	}
	for end := 1; ; end++ {
		i := closingQuote(s[end:])
		if i < 0 {
			return s[1:], ""
		}
		end += i
		if end+1 == len(s) || s[end+1] == ' ' {
			return s[1:end], skipSpaces(s[end+1:])
		}
	}
}

func isQuoted(s string) bool { return s != "" && s[0] == '"' }

// unescape decodes the backslash escapes of JSON, Apache and nginx. They do not conflict, and
// nginx writes its own in JSON unless it is told not to. Unknown escapes stay as they are.
func unescape(s string) string {
	i := strings.IndexByte(s, '\\')
	if i < 0 {
		return s
	}
	var b strings.Builder
	b.Grow(len(s))
	for ; i >= 0 && i+1 < len(s); i = strings.IndexByte(s, '\\') {
		b.WriteString(s[:i])
		s = s[i:]
		n := 2
		if c := s[1]; c == '"' || c == '\\' || c == '/' {
			b.WriteByte(c)
		} else if k := strings.IndexByte("bfnrtv", c); k >= 0 {
			b.WriteByte("\b\f\n\r\t\v"[k])
		} else if c, ok := hexAfter(s, `\x`, 2); ok {
			b.WriteByte(byte(c))
			n = 4
		} else if r, ok := hexAfter(s, `\u`, 4); ok {
			n = 6
			if low, ok := hexAfter(s[n:], `\u`, 4); ok && utf16.DecodeRune(r, low) != utf8.RuneError {
				r = utf16.DecodeRune(r, low)
				n = 12
			}
			b.WriteRune(r)
		} else {
			b.WriteString(s[:n])
		}
		s = s[n:]
	}
	b.WriteString(s)
	return b.String()
}

// unescapeHex decodes each mark that is followed by two hexadecimal digits.
func unescapeHex(s, mark string) string {
	i := strings.Index(s, mark)
	if i < 0 {
		return s
	}
	var b strings.Builder
	b.Grow(len(s))
	for ; i >= 0; i = strings.Index(s, mark) {
		b.WriteString(s[:i])
		if c, ok := hexAfter(s[i:], mark, 2); ok {
			b.WriteByte(byte(c))
			i += 2
		} else {
			b.WriteString(mark)
		}
		s = s[i+len(mark):]
	}
	b.WriteString(s)
	return b.String()
}

// hexAfter returns the value of n hexadecimal digits that follow prefix in s.
func hexAfter(s, prefix string, n int) (rune, bool) {
	s, ok := strings.CutPrefix(s, prefix)
	if !ok || len(s) < n {
		return 0, false
	}
	value, err := strconv.ParseUint(s[:n], 16, 16)
	return rune(value), err == nil
}
