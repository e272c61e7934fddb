package durableshare

import (
	"context"
	"errors"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/cluster/route"
	"github.com/murmurate/murmurate/internal/node/durableshare/offline"
	"github.com/murmurate/murmurate/limiter"
)

// Settle settles a check that the share of any node has admitted. The settlement is stored here if its
// check is still pending here, or if the owner is unreachable. The limits that are not durable are
// settled only if mine is set, which says that this node admitted the check.
func (s *Share) Settle(ctx context.Context, router *route.Router, call *limiter.Call, results []limiter.Result, mine bool) (err error) {
	p := split(call)
	defer p.join(results)
	own := &p.durable.call
	if s.hasReceipt(own) {
		err = s.Postpone(ctx, own, p.durable.results, nil)
	} else {
		err = router.Do(ctx, own, p.durable.results)
		if err == nil {
			s.Heard(own, p.durable.results)
		} else {
			err = s.Postpone(ctx, own, p.durable.results, err)
		}
	}
	if err == nil && mine {
		return limiter.MaybeApplied(s.doRest(p, limiter.Settle))
	}
	p.rest.failOpen()
	return err
}

// OwnersPart returns what [Share.Settle] sends to the owner for call.
func OwnersPart(call *limiter.Call) *limiter.Call { return &split(call).durable.call }

// hasReceipt reports whether a call with the receipt of a settlement is pending here. The settlement
// must then go to [Share.Postpone], so that it does not overtake that call.
func (s *Share) hasReceipt(call *limiter.Call) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.machine.HasReceipt(call)
}

// Postpone stores a settlement for its owner, and fills results. cause is the error of the attempt at
// the owner, if one was made. Postpone returns it if the settlement cannot be stored instead.
func (s *Share) Postpone(ctx context.Context, call *limiter.Call, results []limiter.Result, cause error) (err error) {
	canWait := s.decides() && errors.Is(cause, cluster.ErrUnreachable)
	if cause != nil && !canWait {
		return cause
	}
	var repeated bool
	s.step(func(m *offline.Machine, now limiter.Instant) { repeated, err = m.Settle(now, call) })
	if err != nil {
		return errors.Join(cause, err)
	}
	cluster.Signal(s.wake)
	if err := s.Sync(ctx); err != nil {
		return limiter.MaybeApplied(err) // it is still sent from memory
	}
	p := split(call)
	s.fillAdmitted(&p.durable, s.peekLocal(&p.durable.call), repeated)
	p.rest.failOpen()
	p.join(results)
	return nil
}
