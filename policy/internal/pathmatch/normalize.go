package pathmatch

import (
	"bytes"
	"strings"
)

// Normalize returns the form of a path that patterns match and keys use. The comment of
// policy.NormalPath has the rules.
func Normalize(path string) string {
	if normal, _ := isPlainlyNormal(path); normal {
		return path
	}
	return normalizePath(path, resolveAll)
}

// pathForm selects which parts of a path normalizePath resolves.
type pathForm uint8

const (
	resolveAll     pathForm = iota // the normal form
	keepEncoded                    // the same, but an encoded semicolon is a character like any other
	keepParameters                 // as servers that know no parameters: /a/..;/b is below /a
	keepDots                       // as routers that know no dot segments either: /a/../b is below /a
)

// normalizePath returns path in the given form.
func normalizePath(path string, form pathForm) string {
	normal := make([]byte, 0, len(path)+3)
	for rest := path; rest != ""; {
		begin := len(normal)
		normal, rest = appendSegment(append(normal, '/'), rest, form)
		switch segment := normal[begin+1:]; {
		case len(segment) == 0, form != keepDots && string(segment) == ".":
			normal = normal[:begin]
		case form != keepDots && string(segment) == "..":
			normal = normal[:max(bytes.LastIndexByte(normal[:begin], '/'), 0)]
		}
	}
	if len(normal) == 0 {
		return "/"
	}
	return string(normal)
}

// isPlainlyNormal is a fast, conservative test that path is in normal form. It returns
// false for some normal paths. If it returns true, hasDot says whether path contains a dot.
func isPlainlyNormal(path string) (normal, hasDot bool) {
	if len(path) < 2 || path[0] != '/' {
		return path == "/", false
	}
	for i := 1; i < len(path); i++ {
		switch path[i] {
		case '%', '?', '#', ';', '\\':
			return false, false
		case '.':
			hasDot = true
			fallthrough
		case '/': // may begin an empty segment or a dot segment
			if path[i-1] == '/' {
				return false, false
			}
		}
	}
	return path[len(path)-1] != '/', hasDot
}

// appendSegment appends the first segment of path, decoded, to b. rest is the text after
// the next slash, or "" if a query or fragment comes first.
func appendSegment(b []byte, path string, form pathForm) (segment []byte, rest string) {
	for i := 0; i < len(path); i++ {
		c := path[i]
		encoded := false
		if c == '%' {
			c, encoded = unhex(path[i+1:])
			if !encoded {
				b = append(b, "%25"...)
				continue
			}
			i += 2
		}
		switch {
		case c == ';' && (form == resolveAll || (form == keepEncoded && !encoded)):
			return b, afterSegment(path[i+1:])
		case encoded:
			b = appendDecoded(b, c)
		case c == '/', c == '?', c == '#':
			return b, afterSegment(path[i:])
		default:
			b = append(b, c)
		}
	}
	return b, ""
}

// afterSegment returns the text after the first slash, or "" if a query or fragment comes
// first.
func afterSegment(path string) string {
	end := strings.IndexAny(path, "/?#")
	if end < 0 || path[end] != '/' {
		return ""
	}
	return path[end+1:]
}

// appendDecoded appends the normal form of a byte that was percent-encoded.
func appendDecoded(b []byte, c byte) []byte {
	switch c {
	case '/':
		return append(b, "%2F"...)
	case '%':
		return append(b, "%25"...)
	case '?':
		return append(b, "%3F"...)
	case '#':
		return append(b, "%23"...)
	}
	return append(b, c)
}

// unhex reads the two hexadecimal digits that s begins with.
func unhex(s string) (c byte, ok bool) {
	if len(s) < 2 {
		return 0, false
	}
	high := hexDigit(s[0])
	low := hexDigit(s[1])
	return high<<4 | low, high < 16 && low < 16
}

// hexDigit returns the value of a hexadecimal digit, or 255 for any other byte.
func hexDigit(c byte) byte {
	switch {
	case '0' <= c && c <= '9':
		return c - '0'
	case 'a' <= c && c <= 'f':
		return c - 'a' + 10
	case 'A' <= c && c <= 'F':
		return c - 'A' + 10
	}
	return 255
}

// NextSegment splits a normalized path after its first segment. Both results are empty at
// the end of the path.
func NextSegment(path string) (segment, rest string) {
	if path == "/" || path == "" {
		return "", ""
	}
	if end := strings.IndexByte(path[1:], '/'); end >= 0 {
		return path[1 : end+1], path[end+1:]
	}
	return path[1:], ""
}
