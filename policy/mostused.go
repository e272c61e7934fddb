package policy

import "slices"

// MostUsed merges peeks at several keys of one policy that may belong to the same client.
// For each limit it picks the counter with the highest usage. A result with a weaker
// Source is preferred, because the unread counter may be the most used. A decision
// without limits, such as that of an unlimited key, is used only if all are like that.
func MostUsed(first Decision, others ...Decision) Decision {
	d := first
	d.Limits = slices.Clone(first.Limits)
	for _, other := range others {
		switch len(d.Limits) {
		case len(other.Limits):
			for j := range d.Limits {
				if other.Limits[j].moreUsed(&d.Limits[j]) {
					d.Limits[j] = other.Limits[j]
				}
			}
		case 0:
			d = other
			d.Limits = slices.Clone(other.Limits)
		}
	}
	if len(d.Limits) > 0 {
		d.summarize()
	}
	return d
}

// moreUsed reports whether MostUsed prefers l to other.
func (l *LimitResult) moreUsed(other *LimitResult) bool {
	if l.Source != other.Source {
		return l.Source > other.Source
	}
	used, known := l.Used()
	if than, both := other.Used(); known && both && used+l.Excess != than+other.Excess {
		return used+l.Excess > than+other.Excess
	}
	return Closer(&l.Result, &other.Result)
}
