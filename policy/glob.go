package policy

import (
	"strings"
	"unicode"
	"unicode/utf8"
)

// matchGlob reports whether text matches a glob. pieces are the literals around its wildcards,
// at least two. If spelled is not nil, it receives text with those literals in the glob's letter
// case.
func matchGlob(pieces []string, text string, anyCase bool, spelled *strings.Builder) bool {
	for i, piece := range pieces {
		begin := 0
		if i == len(pieces)-1 {
			begin = startOfLast(text, piece, anyCase)
		}
		length := prefixLength(text[begin:], piece, anyCase)
		for length < 0 && i > 0 && i < len(pieces)-1 && begin < len(text) {
			begin++
			length = prefixLength(text[begin:], piece, anyCase)
		}
		if length < 0 {
			return false
		}
		if spelled != nil {
			spelled.WriteString(text[:begin])
			spelled.WriteString(piece)
		}
		text = text[begin+length:]
	}
	return true
}

// startOfLast returns where suffix must begin if text ends with it.
func startOfLast(text, suffix string, anyCase bool) int {
	if !anyCase {
		return max(len(text)-len(suffix), 0)
	}
	for range suffix {
		_, size := utf8.DecodeLastRuneInString(text)
		text = text[:len(text)-size]
	}
	return len(text)
}

// prefixLength returns the length in bytes of the start of text that matches prefix, or -1 if
// text does not start with it.
func prefixLength(text, prefix string, anyCase bool) int {
	length := min(len(prefix), len(text))
	if anyCase {
		length = 0
		for range prefix {
			_, size := utf8.DecodeRuneInString(text[length:])
			length += size
		}
	}
	if text[:length] == prefix || (anyCase && strings.EqualFold(text[:length], prefix)) {
		return length
	}
	return -1
}

// appendFolded appends a form of s that it shares with exactly the strings that
// [strings.EqualFold] finds equal to it.
func appendFolded(b []byte, s string) []byte {
	for _, r := range s {
		if r >= utf8.RuneSelf {
			for first, other := r, unicode.SimpleFold(r); other != first; other = unicode.SimpleFold(other) {
				r = min(r, other)
			}
		}
		if 'A' <= r && r <= 'Z' {
			r += 'a' - 'A'
		}
		b = utf8.AppendRune(b, r)
	}
	return b
}

// lower is [strings.ToLower] that keeps bytes that are not UTF-8, so that values that
// differ in them stay different.
func lower(s string) string {
	if utf8.ValidString(s) {
		return strings.ToLower(s)
	}
	b := make([]byte, 0, len(s))
	for s != "" {
		r, size := utf8.DecodeRuneInString(s)
		if r == utf8.RuneError {
			b = append(b, s[:size]...)
		} else {
			b = utf8.AppendRune(b, unicode.ToLower(r))
		}
		s = s[size:]
	}
	return string(b)
}
