package decide

import "github.com/murmurate/murmurate/limiter"

// spillingToCounter returns l, or a copy whose SpillTo is the counter of the renamed limit that it names.
// Owners and receipts know a limit only by its counter.
func spillingToCounter(l *limiter.Limit, limits []limiter.Limit) *limiter.Limit {
	if l.SpillTo == "" {
		return l
	}
	for i := range limits {
		if to := &limits[i]; to.Name == l.SpillTo && to.Counter != "" {
			renamed := *l
			renamed.SpillTo = to.Counter
			return &renamed
		}
	}
	return l
}
