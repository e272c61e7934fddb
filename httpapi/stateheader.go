package httpapi

import "github.com/dunglas/httpsfv"

// stateHeader formats the RateLimit header, which lists every limit that was counted. The
// value differs in each response, and building an httpsfv.List would cost more than the check.
type stateHeader struct {
	ietf12 bool // repeat r and t as a and w, for IETF12
}

// write formats the value of the RateLimit header for limits into b, which must be empty.
func (f *stateHeader) write(b []byte, limits []limitInfo) []byte {
	for i := range limits {
		l := &limits[i]
		if l.uncounted {
			continue
		}
		if len(b) > 0 {
			b = append(b, ", "...)
		}
		if isPlain(l.name) {
			b = append(append(append(b, '"'), l.name...), '"')
		} else if name := marshalList(httpsfv.List{httpsfv.NewItem(l.name)}); name != "" {
			b = append(b, name...)
		} else {
			return b[:0]
		}
		if b = appendPace(b, l.pace, ";r=", ";t="); f.ietf12 {
			b = appendPace(b, l.pace, ";a=", ";w=")
		}
	}
	return b
}

// appendPace appends p as two parameters with the given prefixes.
func appendPace(b []byte, p pace, units, span string) []byte {
	b = appendInt(b, units, clamp(p.units))
	if p.span >= 0 {
		b = appendInt(b, span, p.seconds())
	}
	return b
}
