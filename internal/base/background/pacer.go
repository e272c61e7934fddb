package background

import "time"

// Work takes about a seventh of a processor, in slices that are no longer than a forwarded check.
const (
	slice = 150 * time.Microsecond
	rest  = time.Millisecond
)

// Pacer paces one goroutine. The zero value is ready for use.
type Pacer struct{ awakeSince time.Time }

// Pace is called between two small steps. It sleeps if the work has used up its slice.
func (p *Pacer) Pace() {
	switch {
	case p.awakeSince.IsZero():
	case time.Since(p.awakeSince) < slice:
		return
	default:
		time.Sleep(rest)
	}
	p.awakeSince = time.Now()
}
