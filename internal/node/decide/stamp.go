package decide

import (
	"github.com/murmurate/murmurate/internal/cluster/base"
	"github.com/murmurate/murmurate/internal/durable"
	"github.com/murmurate/murmurate/internal/node/durableshare"
	"github.com/murmurate/murmurate/internal/node/intent"
	"github.com/murmurate/murmurate/internal/node/receipt"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

// stampCheck stamps p's call if it has a durable limit. draft is the check's receipt, or nil. The router
// adds the ticket.
func (e *Engine) stampCheck(p *part, r *policy.Request, draft *receipt.Receipt) {
	if !base.Durable(&p.call) {
		return
	}
	p.stamp = durable.Stamp{FailsClosed: p.mode == policy.Deny}
	p.call.Stamp = &p.stamp
	e.label(&p.call, p.applied.Plan.Policy(), e.eventClient(p))
	if r.Limit == nil { // an inline limit may have a policy's name, and yet outlive its reset
		p.stamp.Scope = e.options.Overrides.Scope(p.applied.Plan.Namespace())
	}
	p.taken = false
	if draft == nil {
		p.stamp.CheckedAt = e.options.Clock.Now().Wall
	} else {
		p.stamp.CheckedAt = draft.CheckedAt()
	}
	if draft != nil && p.call.Op != limiter.Peek {
		// Even if the check charges nothing, the owner records the period that its settlement belongs to.
		p.call.Receipt = draft.ID
	}
}

// stampSettlement stamps s's call if it has a durable limit. s settles a part of r.
func (e *Engine) stampSettlement(s *settlement, r *receipt.Receipt) {
	if !base.Durable(&s.call) {
		return
	}
	s.stamp = durable.Stamp{CheckedAt: r.CheckedAt(), Recorded: s.part.Recorded}
	s.call.Stamp = &s.stamp
	e.label(&s.call, s.plan.Policy(), s.part.Client)
	if s.part.Place == receipt.Share {
		for i := range s.call.Charges {
			s.stamp.Estimates = append(s.stamp.Estimates, s.part.Estimate(i))
		}
	}
}

// joinSettlements gives the durable settlements of a receipt an intent, if it has several. The caller
// returns their tickets only if all have succeeded, because reusing a slot deletes its intent.
func (e *Engine) joinSettlements(parts []settlement) {
	var joined []*settlement
	for i := range parts {
		if s := &parts[i]; s.call.Stamp != nil && s.part.Place != receipt.Nobody {
			joined = append(joined, s)
		}
	}
	if len(joined) < 2 {
		return
	}
	calls := make([]*limiter.Call, len(joined))
	for i, s := range joined {
		e.options.Router.IssueTicket(&s.call)
		calls[i] = &s.call
		if s.part.Place == receipt.Share {
			calls[i] = durableshare.OwnersPart(&s.call)
		}
	}
	in := intent.New(calls, e.options.Clock.Now().Wall) // an early completion does no harm
	for _, s := range joined {
		s.stamp.Intent = in
	}
}
