package durableshare

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/internal/node/durableshare/offline"
	"github.com/murmurate/murmurate/internal/timing"
	"github.com/murmurate/murmurate/limiter"
)

var errNotHeld = errors.New("the share did not admit the hold")

// Request collects what the share has admitted for the policies of one request, so that all of it
// counts or none. The zero value is ready for use. It must be passed to [Share.End].
type Request struct{ claims []claim }

// claim is a charge that the share has admitted in place of a call to the owner.
type claim struct {
	*offline.Claim
	attempt *limiter.Call
}

// Do decides a call that has a durable limit, and fills results. It charges nothing if it returns an
// error, unless that is [cluster.ErrInDoubt] and the node crashes before its next write.
//
// r is nil if the call is a whole request. A call that ends a hold must come with the hold's results.
func (s *Share) Do(ctx context.Context, r *Request, call *limiter.Call, results []limiter.Result) error {
	if !s.decides() {
		return errNoShare
	}
	if call.Op == limiter.Pause { // neither pauses nor cooldowns are stored
		return s.o.Rest.Do(call, results, false)
	}
	if r == nil {
		r = new(Request)
		defer s.End(ctx, r, true) // a denied call leaves no claim
	}
	p := split(call)
	defer p.join(results)
	switch call.Op {
	case limiter.Take, limiter.Acquire, limiter.Hold, limiter.Peek:
		return s.check(ctx, r, p)
	case limiter.Confirm, limiter.Occupy, limiter.Cancel:
		return s.endHold(ctx, r, p, results[0])
	default:
		return fmt.Errorf("only the owner can do operation %d on a durable limit", call.Op)
	}
}

func (s *Share) check(ctx context.Context, r *Request, p *parts) error {
	op := p.whole.Op
	copied := s.peekCopies(ctx, &p.durable.call)
	if err := s.doRest(p, limiter.Peek); err != nil {
		return err
	}
	admitted, err := s.decide(&p.durable, offline.Check{Copy: copied})
	if err != nil || !p.durable.admitted() {
		return err
	}
	skipsRest := p.repeatRest()
	if admitted == nil {
		return nil
	}
	own := claim{admitted, p.whole}
	ctx, stop := context.WithTimeout(ctx, timing.Deadline) // for the write and its undoing together
	defer stop()
	if !skipsRest && !p.rest.admitted() {
		// They go first, so that their denial costs no write. It may start a cooldown.
		err = s.doRest(p, op)
		skipsRest = true
	}

	// A hold is not stored. A crash would make it a charge, although another policy may deny the request.
	if err == nil && op != limiter.Hold && p.rest.admitted() {
		err = s.keep(ctx, append([]claim{own}, r.claims...))
	}
	if err == nil && !skipsRest {
		err = s.doRest(p, op)
	}
	if err != nil || !p.rest.admitted() {
		s.cancel(ctx, own)
		s.fillAdmitted(&p.durable, copied, false)
		return err
	}
	r.claims = append(r.claims, own)
	return nil
}

// endHold confirms or cancels a hold that was answered with held.
func (s *Share) endHold(ctx context.Context, r *Request, p *parts, held limiter.Result) error {
	if held.Source != limiter.SourceShare {
		return errNotHeld
	}
	if p.whole.Op == limiter.Cancel {
		s.End(ctx, r, false)
	} else if err := s.keep(ctx, r.claims); err != nil {
		return err
	}
	s.fillAdmitted(&p.durable, s.peekLocal(&p.durable.call), held.Repeated)
	if err := s.doRest(p, limiter.Peek); err != nil || p.repeatRest() {
		return err
	}
	return s.doRest(p, p.whole.Op)
}

// End makes what the share has admitted for a request final, or undoes it.
func (s *Share) End(ctx context.Context, r *Request, admitted bool) {
	claims := r.claims
	r.claims = nil
	if len(claims) == 0 {
		return
	}
	if !admitted {
		s.cancel(ctx, claims...)
		return
	}
	s.step(func(m *offline.Machine, _ limiter.Instant) {
		for _, c := range claims {
			m.Admit(c.Claim)
		}
	})
	cluster.Signal(s.wake)
}

// keep stores claims in one write.
func (s *Share) keep(ctx context.Context, claims []claim) error {
	s.step(func(m *offline.Machine, now limiter.Instant) {
		for _, c := range claims {
			m.Keep(now, c.Claim, c.attempt)
		}
	})
	err := s.Sync(ctx)

	// Soft limits admit the request in any case. A write that is only late will count it, and an error would not.
	if errors.Is(err, context.DeadlineExceeded) && !slices.ContainsFunc(claims, claim.hasHardLimit) {
		return nil
	}
	return err
}

func (c claim) hasHardLimit() bool {
	return slices.ContainsFunc(c.attempt.Charges, func(charge limiter.Charge) bool { return !charge.Limit.Soft })
}

// cancel undoes claims, and waits until a crash cannot bring them back.
func (s *Share) cancel(ctx context.Context, claims ...claim) {
	kept := false
	s.step(func(m *offline.Machine, _ limiter.Instant) {
		for _, c := range claims {
			kept = kept || c.Kept()
			m.Cancel(c.Claim)
		}
	})
	if kept {
		_ = s.Sync(ctx) // a failed write is repeated
	}
}

// decide completes c, and has the machine decide p.
func (s *Share) decide(p *part, c offline.Check) (admitted *offline.Claim, err error) {
	c.Call = &p.call
	c.Paused = s.o.Rest.Paused(p.call.Subject)
	c.Denials = s.o.Rest.Denials(&p.call, c.Copy)
	c.Nodes = s.o.View().Shares()
	s.step(func(m *offline.Machine, now limiter.Instant) { admitted, err = m.Check(now, c, p.results) })
	return admitted, err
}

// fillAdmitted fills p's results for a call that cannot be denied.
func (s *Share) fillAdmitted(p *part, copied []limiter.Result, repeated bool) {
	peek := *p
	peek.call.Op = limiter.Peek
	_, _ = s.decide(&peek, offline.Check{Copy: copied}) // a peek cannot fail
	p.admit(repeated)
}

// doRest has the ordinary share decide op for the limits that are not durable.
func (s *Share) doRest(p *parts, op limiter.Op) error {
	if len(p.rest.results) == 0 {
		return nil
	}
	p.rest.call.Op = op
	return s.o.Rest.Do(&p.rest.call, p.rest.results, false)
}
