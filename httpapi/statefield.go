package httpapi

import "github.com/dunglas/httpsfv"

// stateField makes RateLimit: every limit that was evaluated. It differs from answer to
// answer, and a list of httpsfv's, whose parameters are maps, costs more than the check.
type stateField struct {
	twice bool // name the parameters as revision 12 of the draft does, too
}

func (f *stateField) of(limits []limitFields) string {
	b := make([]byte, 0, 128)
	for i := range limits {
		l := &limits[i]
		if l.uncounted {
			continue
		}
		if len(b) > 0 {
			b = append(b, ", "...)
		}
		if plain(l.name) {
			b = append(append(append(b, '"'), l.name...), '"')
		} else if name := marshal(httpsfv.List{httpsfv.NewItem(l.name)}); name != "" {
			b = append(b, name...)
		} else {
			return ""
		}
		if b = appendState(b, l, ";r=", ";t="); f.twice {
			b = appendState(b, l, ";a=", ";w=")
		}
	}
	return string(b)
}

// appendState appends what remains of l, and until when, as parameters of those names.
func appendState(b []byte, l *limitFields, remaining, until string) []byte {
	b = appendInt(b, remaining, clamp(l.remaining))
	if seconds, timed := l.until(); timed {
		b = appendInt(b, until, seconds)
	}
	return b
}
