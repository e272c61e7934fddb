package usertext

import (
	"strings"
	"unicode/utf8"
)

// MatchGlob reports whether text matches a glob. pieces are the literals around its wildcards,
// at least two. If spelled is not nil, it receives text with those literals in the glob's letter
// case.
func MatchGlob(pieces []string, text string, anyCase bool, spelled *strings.Builder) bool {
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
