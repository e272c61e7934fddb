package decide

import (
	"errors"
	"fmt"
	"slices"

	"github.com/murmurate/murmurate/internal/overload"
	"github.com/murmurate/murmurate/limiter"
)

// explainFailure adds to the error of a durable call whether it may have been applied. partly is set if
// another step of the same request may have been.
func explainFailure(err error, partly bool) error {
	if partly || errors.Is(err, limiter.ErrMaybeApplied) {
		return limiter.MaybeApplied(err)
	}
	// The caller, or its client library, may have made other attempts.
	return fmt.Errorf("%w; %s", err, limiter.NotApplied)
}

// explainRefusal is explainFailure for a check that was not admitted. It returns err unchanged if
// the check has no durable limit.
func (c *check) explainRefusal(err error) error {
	hasDurable := slices.ContainsFunc(c.counted, func(p *part) bool { return p.call.Stamp != nil })
	if !hasDurable || errors.Is(c.refusal, overload.ErrOverloaded) { // that error says it all
		return err
	}

	partly := slices.ContainsFunc(c.counted, (*part).mayBeApplied)
	err = explainFailure(err, partly)
	switch {
	case !errors.Is(err, limiter.ErrMaybeApplied):
		return err
	case slices.ContainsFunc(c.counted, func(p *part) bool { return p.call.ID != limiter.CallID{} }):
		return fmt.Errorf("%w; repeat the check with the same id, and it counts once", err)
	default:
		return fmt.Errorf("%w; the node will try to take it back; give checks an id to repeat them safely", err)
	}
}

// mayBeApplied reports whether p's call may have changed a durable count. That includes a charge
// that is being voided, because the void may not have arrived.
func (p *part) mayBeApplied() bool {
	return p.call.Stamp != nil && (p.taken || errors.Is(p.err, limiter.ErrMaybeApplied))
}
