package accesslog

import (
	"net/netip"
	"strings"
)

// maxTimeText is the length of the longest time that shapeTime covers.
const maxTimeText = 40

// shape is what the value of a variable looks like. Servers do not escape delimiters other than
// quotes, so shapes are what tells unquoted values apart.
type shape uint8

const (
	shapePlain   shape = iota // usually has none of the delimiters around it
	shapeText                 // often has spaces and punctuation
	shapeRequest              // a request line
	shapeList                 // "a, b" or "a : b"
	shapeWord                 // never has a space
	shapeAddress
	shapeNumber
	shapeTime // $time_local or $time_iso8601

	// These shapes show where a value ends.
	shapeDigits
	shapeLetters
	shapeZone
)

func (s shape) endsItself() bool { return s >= shapeDigits }
func (s shape) hasSpaces() bool  { return s == shapeText || s == shapeRequest }

// ownDelimiters returns the punctuation that is a usual part of a value.
func (s shape) ownDelimiters() string {
	switch s {
	case shapeList:
		return " ,:"
	case shapeAddress:
		return ":."
	default:
		return ""
	}
}

// extent returns the least and the most bytes that a value at the start of s can have, and how
// many it examined. There is no such value if least > most. With loose, a value can have the
// delimiters that it usually lacks.
func (v *variable) extent(s string, loose bool) (least, most, examined int) {
	if v.shape.endsItself() {
		n := v.length(s)
		return max(n, 1), n, n
	}
	isFree := v.shape.hasSpaces() || (loose && (v.shape == shapePlain || v.shape == shapeList))
	if v.inQuotes || (v.escaped && isFree && !strings.HasPrefix(s, emptyUser)) {
		if end := closingQuote(s); end >= 0 {
			s = s[:end]
		}
		examined = len(s)
		if v.enclosed {
			return len(s), len(s), examined
		}
	}
	if v.shape == shapeTime {
		return len("2006-01-02T15:04:05Z"), min(len(s), maxTimeText), examined
	}
	if !loose && !v.shape.hasSpaces() {
		s = s[:lengthBefore(s, v.stops)]
		examined = max(examined, len(s))
	}
	most = len(s)
	switch {
	case v.shape == shapeNumber:
		most = lengthWhile(s, len(s), func(c byte) bool { return isDigit(c) || c == '.' || c == '-' })
	case v.shape == shapeWord || v.shape == shapeAddress:
		most = lengthWhile(s, len(s), func(c byte) bool { return !isBlank(c) })
	case v.shape == shapeList && !loose:
		most = listLength(s)
	}
	return 0, most, max(examined, most)
}

// length is extent for a shape that shows where it ends.
func (v *variable) length(s string) int {
	switch {
	case s == "":
		return 0
	case v.shape == shapeLetters:
		return lengthWhile(s, v.width, isLetter)
	case v.shape == shapeZone && (s[0] == '+' || s[0] == '-'):
		return 1 + lengthWhile(s[1:], len("0200"), isDigit)
	case v.shape == shapeZone:
		return lengthWhile(s, len(s), isLetter)
	case s[0] == ' ': // padding
		return 1 + lengthWhile(s[1:], v.width-1, isDigit)
	}
	return lengthWhile(s, v.width, isDigit)
}

// accepts reports whether a value within the extent is whole.
func (v *variable) accepts(value string, loose bool) bool {
	switch {
	case v.enclosed:
		return true
	case v.shape == shapeTime:
		zone := value[len(value)-len("+02:00"):]
		return isDigit(value[0]) && (zone[5] == 'Z' || (allDigits(zone[4:]) &&
			((zone[3] == ':' && (zone[0] == '+' || zone[0] == '-')) || (allDigits(zone[2:]) && (zone[1] == '+' || zone[1] == '-')))))
	case v.shape == shapeAddress && v.after != "" && (v.after[0] == ':' || v.after[0] == '.') && strings.ContainsAny(value, ":.0123456789"):
		_, err := netip.ParseAddr(value)
		return err == nil || (loose && !strings.Contains(value, ":"))
	case loose:
		return true
	case v.shape == shapeRequest:
		return len(value) > len(" HTTP/1.1") && strings.Contains(value[len(value)-len(" HTTP/1.1"):], " HTTP/") &&
			isDigit(value[len(value)-1])
	case v.shape == shapeList:
		return !strings.HasSuffix(value, ",") && !strings.HasSuffix(value, " :")
	}
	return true
}

// listLength returns the length of the words at the start of s that ", " or " : " connects.
func listLength(s string) int {
	for i := 0; i < len(s); i++ {
		switch {
		case !isBlank(s[i]), i > 0 && s[i-1] == ',' && s[i] == ' ':
		case strings.HasPrefix(s[i:], " : "):
			i += 2
		default:
			return i
		}
	}
	return len(s)
}

func lengthWhile(s string, limit int, is func(byte) bool) (n int) {
	for n < len(s) && n < limit && is(s[n]) {
		n++
	}
	return n
}

// lengthBefore returns the index in s of the first of some ASCII characters, or else len(s).
func lengthBefore(s, chars string) int {
	if i := strings.IndexAny(s, chars); i >= 0 {
		return i
	}
	return len(s)
}
