package decide

import (
	"github.com/murmurate/murmurate/internal/cluster/base"
	"github.com/murmurate/murmurate/internal/durable"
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
	p.stamp = durable.Stamp{}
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
