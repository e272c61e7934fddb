package decide

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/cluster/route"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

// decideFromDurableShare is decideFromShare for a call with a durable limit.
func (e *Engine) decideFromDurableShare(ctx context.Context, p *part) bool {
	err := e.options.DurableShare.Do(ctx, p.shared, &p.call, p.results)
	if errors.Is(err, cluster.ErrInDoubt) {
		// The share's own write may count, so the error must not say that nothing has changed.
		p.err = fmt.Errorf("%w; %w", p.err, err)
	}
	return err == nil
}

// endShared makes what the durable share has admitted for c final, or undoes it if another policy has denied.
func (e *Engine) endShared(ctx context.Context, c *check, asks []route.Ask) {
	denied := slices.ContainsFunc(asks, func(a route.Ask) bool { return !a.Shadow && !a.Admitted() })
	e.options.DurableShare.End(ctx, &c.shared, !denied)
}

// tellShare passes an owner's answer to the durable share, if that may have to decide the key later.
func (e *Engine) tellShare(p *part) {
	if p.usesDurableShare() || p.call.Op == limiter.Reset {
		e.options.DurableShare.Heard(&p.call, p.results)
	}
}

// shareSettlement runs after the attempt to settle s at its owner, and matters only if the policy uses the
// durable share. It tells the share the owner's answer. If the settlement has failed, it asks the share
// to store it for later, as it would a check.
func (e *Engine) shareSettlement(ctx context.Context, s *settlement) {
	if !cluster.Durable(&s.call) || s.call.Conserve || s.part.Inline {
		return
	}
	current, err := e.policies().Policy(s.part.Policy)
	if err != nil {
		return // a reload has removed the policy, and the receipt does not record its failure mode
	}

	mode := current.OnUnreachable
	if mode == policy.Local {
		mode = durableDefault(&s.call)
	}
	if mode != policy.Share {
		return
	}

	if s.err == nil {
		e.options.DurableShare.Heard(&s.call, s.results)
	} else {
		s.err = e.options.DurableShare.Postpone(ctx, &s.call, s.results, s.err)
	}
}
