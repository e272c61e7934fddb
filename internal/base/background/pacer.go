package background

import "time"

const (
	// slice is how long work goes on without a rest. That is about the time of a forwarded check.
	slice = 100 * time.Microsecond
	// A rest is restFactor times as long as the work before it, because a step can exceed the slice.
	restFactor = 10
	// maxRest applies if a step has mostly waited, as for a slow client.
	maxRest = 3 * time.Millisecond
)

// Pacer paces one goroutine. The zero value is ready for use.
type Pacer struct{ awakeSince time.Time }

// Pace is called between two small steps. It sleeps if the work has used up its slice.
func (p *Pacer) Pace() {
	switch worked := time.Since(p.awakeSince); {
	case p.awakeSince.IsZero():
	case worked < slice:
		return
	default:
		time.Sleep(min(restFactor*worked, maxRest))
	}
	p.awakeSince = time.Now()
}
