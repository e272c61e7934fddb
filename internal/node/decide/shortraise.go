package decide

import (
	"time"

	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

// shortRaises returns the Stamp.ShortRaises of a check.
func (e *Engine) shortRaises(a *policy.Applied) (raises []limiter.ShortRaise) {
	if !a.Expires() {
		return nil
	}
	limits := a.Plan.Policy().Limits
	for i := range limits {
		if lasting, isShort := e.lastingCount(a, &limits[i]); isShort {
			raises = append(raises, limiter.ShortRaise{Tag: limits[i].Tag(), Lasting: lasting})
		}
	}
	return raises
}

// lastingCount returns the count that l, a limit of a, has at the end of its period, or limiter.UnknownCount.
// isShort is false unless that is or may be lower than now.
func (e *Engine) lastingCount(a *policy.Applied, l *limiter.Limit) (count int64, isShort bool) {
	// A limit that spills has no excess. The count of its period says when credits are spent, and so must
	// include the raise.
	if !l.Durable || l.SpillTo != "" {
		return l.Count, false
	}
	count, known := a.CountAfter(l, time.Now(), l.WindowEnd(e.options.Clock.Now()))
	if !known {
		return limiter.UnknownCount, true
	}
	return count, count < l.Count
}
