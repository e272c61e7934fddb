package response

import (
	"github.com/dunglas/httpsfv"

	"github.com/murmurate/murmurate/internal/httpsyntax"
)

// RateLimit-Policy and RateLimit are structured fields (RFC 9651). They are formatted here,
// because building an httpsfv.List for each response would cost more than the check.

// appendPolicyHeader appends the value of RateLimit-Policy, which lists every limit that applied.
// It appends nothing if a header cannot hold a name or unit, which no policy accepts.
func appendPolicyHeader(b []byte, limits []Limit) []byte {
	start := len(b)
	separator := ""
	for i := range limits {
		l := &limits[i]
		if l.uncounted && l.algorithm == 0 && l.quota == 0 { // a client that has reached no node knows no limits
			continue
		}
		var ok bool
		b, ok = appendHeaderString(b, separator, l.name)
		units, seconds := l.advertised()
		b = httpsyntax.AppendInt(b, ";q=", clamp(units))
		if ok && l.unit != "" {
			b, ok = appendHeaderString(b, ";qu=", l.unit)
		}
		if !ok {
			return b[:start]
		}
		if seconds > 0 {
			b = httpsyntax.AppendInt(b, ";w=", seconds)
		}
		separator = ", "
	}
	return b
}

// appendStateHeader is like appendPolicyHeader for RateLimit, which lists every limit that was
// counted. With ietf12, it repeats r and t as a and w.
func appendStateHeader(b []byte, limits []Limit, ietf12 bool) []byte {
	start := len(b)
	separator := ""
	for i := range limits {
		l := &limits[i]
		if l.uncounted {
			continue
		}
		var ok bool
		b, ok = appendHeaderString(b, separator, l.name)
		if !ok {
			return b[:start]
		}
		b = appendPace(b, l.pace, ";r=", ";t=")
		if ietf12 {
			b = appendPace(b, l.pace, ";a=", ";w=")
		}
		separator = ", "
	}
	return b
}

// appendPace appends p as two parameters with the given prefixes.
func appendPace(b []byte, p pace, units, span string) []byte {
	b = httpsyntax.AppendInt(b, units, clamp(p.units))
	if p.span >= 0 {
		b = httpsyntax.AppendInt(b, span, p.seconds())
	}
	return b
}

// appendHeaderString appends label and then s in quotes. It reports whether a header can hold s.
func appendHeaderString(b []byte, label, s string) ([]byte, bool) {
	if httpsyntax.IsPlain(s) {
		return httpsyntax.AppendPlain(b, label, s), true
	}
	quoted, err := httpsfv.Marshal(httpsfv.NewItem(s))
	return append(append(b, label...), quoted...), err == nil
}
