package request

import (
	"net/netip"
	"strings"

	"github.com/murmurate/murmurate/internal/httpsyntax"
)

// forwarded is the Forwarded header of RFC 7239: a comma-separated list of elements, each with
// semicolon-separated parameters, of which for=NODE names the client. NODE is an address with
// an optional port, "unknown", or an obfuscated name such as _proxy7.
//
// Some proxies do not follow the grammar strictly. Unquoted colons and brackets, and spaces
// around a semicolon, are accepted because they are unambiguous.
var forwarded = forwardingHeader{"Forwarded", cutLastElement, forAddress}

// cutLastElement splits the last element off a list, ignoring commas inside quotes. It reads
// from the right, so text to the left, which the client may have sent, cannot change how the
// element is parsed. A quote after an even number of backslashes begins or ends a string. An
// unbalanced quote leaves an element that forAddress refuses.
func cutLastElement(list string) (rest, element string, more bool) {
	quoted := false
	for i := len(list) - 1; i >= 0; i-- {
		switch list[i] {
		case ',':
			if !quoted {
				return list[:i], httpsyntax.TrimSpace(list[i+1:]), true
			}
		case '"':
			backslashes := trailingBackslashes(list[:i])
			if backslashes%2 == 0 {
				quoted = !quoted
			}
			i -= backslashes
		}
	}
	return "", httpsyntax.TrimSpace(list), false
}

func trailingBackslashes(s string) int {
	return len(s) - len(strings.TrimRight(s, `\`))
}

// forAddress returns the address in the for parameter of an element. ok is false if there is
// none, the element is malformed, or it has the parameter twice.
func forAddress(element string) (addr netip.Addr, ok bool) {
	node := ""
	found := false
	for element != "" {
		if element[0] == ';' { // parameters may be empty
			element = httpsyntax.TrimSpace(element[1:])
			continue
		}
		name, rest, assigned := strings.Cut(element, "=")
		value, rest, valued := cutValue(rest)
		if !assigned || !valued || name == "" || strings.ContainsAny(name, " \t\",;") {
			return addr, false
		}
		element = httpsyntax.TrimSpace(rest)
		if strings.EqualFold(name, "for") {
			if found {
				return addr, false
			}
			node = value
			found = true
		}
	}
	return ParseAddress(unescape(node))
}

// cutValue splits a parameter's value off s, the text after the equals sign. It removes the
// quotes and keeps the escapes. rest is empty or begins with a semicolon.
func cutValue(s string) (value, rest string, ok bool) {
	if !strings.HasPrefix(s, `"`) {
		end := strings.IndexByte(s, ';')
		if end < 0 {
			end = len(s)
		}
		value = strings.TrimRight(s[:end], " \t")
		rest = s[end:]
		return value, rest, value != "" && !strings.ContainsAny(value, " \t\",\\")
	}
	for i := 1; i < len(s); i++ {
		switch s[i] {
		case '\\':
			i++ // skip the escaped byte
		case '"':
			value = s[1:i]
			rest = strings.TrimLeft(s[i+1:], " \t")
			return value, rest, rest == "" || rest[0] == ';'
		}
	}
	return "", "", false
}

// unescape resolves the quoted pairs of a quoted-string (RFC 9110, section 5.6.4). Addresses
// need none, so it rarely allocates.
func unescape(s string) string {
	if strings.IndexByte(s, '\\') < 0 {
		return s
	}
	var b strings.Builder
	b.Grow(len(s))
	for i := 0; i < len(s); i++ {
		if s[i] == '\\' {
			i++
		}
		b.WriteByte(s[i])
	}
	return b.String()
}
