package acceptance

import "time"

// Tally counts answers. An answer with an error also counts as admitted or denied.
type Tally struct {
	Calls, Admitted, Denied, Errors int
	Shared                          int // the answers that came from a share
	Slowest                         time.Duration
}

// Count adds one answer.
func (t *Tally) Count(a Answer) {
	t.Calls++
	t.Slowest = max(t.Slowest, a.Elapsed)
	if a.Allowed {
		t.Admitted++
	} else {
		t.Denied++
	}
	if a.Failed {
		t.Errors++
	}
	if a.Shared {
		t.Shared++
	}
}

// Add adds the answers of another tally.
func (t *Tally) Add(other Tally) {
	t.Calls += other.Calls
	t.Admitted += other.Admitted
	t.Denied += other.Denied
	t.Errors += other.Errors
	t.Shared += other.Shared
	t.Slowest = max(t.Slowest, other.Slowest)
}

// Percent returns part as a percentage of all.
func Percent(part, all int) float64 { return 100 * float64(part) / float64(all) }
