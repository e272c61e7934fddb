package denial

import (
	"fmt"
	"strings"
)

// Values are what placeholders stand for.
type Values struct {
	// These are decimal numbers. Empty: there is no such value, as there is no
	// time after which a blocked key may retry.
	RetryAfter, Limit, Remaining, Reset, Status string
	// These may be any text.
	Policy, Method, Path string
}

// placeholder is one name that a template may use.
type placeholder struct {
	name    string
	numeric bool
	// longest is the greatest length of the escaped value, in bytes.
	longest int
	value   func(*Values) string
}

const maxDigits = 19 // of an int64

var placeholders = []placeholder{
	{"retry_after", true, maxDigits, func(v *Values) string { return v.RetryAfter }},
	{"limit", true, maxDigits, func(v *Values) string { return v.Limit }},
	{"remaining", true, maxDigits, func(v *Values) string { return v.Remaining }},
	{"reset", true, maxDigits, func(v *Values) string { return v.Reset }},
	{"status", true, maxDigits, func(v *Values) string { return v.Status }},
	{"policy", false, 64, func(v *Values) string { return v.Policy }},
	{"method", false, 32, func(v *Values) string { return v.Method }},
	// With exactly one leading slash, a link to the path stays on the site.
	{"path", false, 256, func(v *Values) string { return "/" + strings.TrimLeft(v.Path, "/") }},
}

func placeholderNames() string {
	names := make([]string, len(placeholders))
	for i := range placeholders {
		names[i] = "{{" + placeholders[i].name + "}}"
	}
	return strings.Join(names, ", ")
}

// escaped returns the value of p, percent-encoded and cut to p.longest. Escapes
// that it already has are kept.
func (p *placeholder) escaped(v *Values) string {
	var out []byte
	for s := p.value(v); s != ""; {
		before := len(out)
		switch {
		case isPlain(s[0]):
			out = append(out, s[0])
			s = s[1:]
		case len(s) >= 3 && s[0] == '%' && isHex(s[1]) && isHex(s[2]):
			out = append(out, s[:3]...)
			s = s[3:]
		default:
			out = fmt.Appendf(out, "%%%02X", s[0])
			s = s[1:]
		}
		if len(out) > p.longest {
			return string(out[:before])
		}
	}
	return string(out)
}

func isPlain(c byte) bool {
	return ('a' <= c && c <= 'z') || ('A' <= c && c <= 'Z') || ('0' <= c && c <= '9') || strings.IndexByte("-._~/:@", c) >= 0
}

func isHex(c byte) bool { return strings.IndexByte("0123456789abcdefABCDEF", c) >= 0 }
