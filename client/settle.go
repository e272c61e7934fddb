package client

import (
	"context"
	"errors"
	"maps"
	"time"

	"github.com/murmurate/murmurate/httpapi/wire"
	"github.com/murmurate/murmurate/policy"
)

const (
	// settleSoonWait is how long SettleSoon waits, so that the caller's next check
	// usually sees the settlement.
	settleSoonWait = 25 * time.Millisecond
	// persistTries and persistPause say how a settlement or release is repeated in the background.
	// The pauses double, and together outlast a failover.
	persistTries = 6
	persistPause = 250 * time.Millisecond
)

// Settle replaces a request's estimated cost with its actual cost. receipt is from the
// request's decision. A receipt is settled only once, so repeating the call after an
// error is safe. A policy.ErrInput means that the receipt or cost is invalid.
//
// While no node answers, only a check that the client counts by itself gets a receipt. Only the same Client can settle it.
func (c *Client) Settle(ctx context.Context, receipt string, actual int64) (policy.Decision, error) {
	reply, err := c.do(ctx, settlement(receipt, actual, nil))
	return reply.Decision, err
}

// SettleCosts is Settle with named costs. A limit whose cost is not given keeps its estimate.
func (c *Client) SettleCosts(ctx context.Context, receipt string, actual policy.Costs) (policy.Decision, error) {
	reply, err := c.do(ctx, settlement(receipt, 0, &actual))
	return reply.Decision, err
}

// SettleSoon is Settle for a caller that does not need the result. It waits for 25 ms at most and
// finishes in the background. A settlement that fails is logged, and the estimate stays charged.
func (c *Client) SettleSoon(receipt string, actual int64) {
	c.settleSoon(settlement(receipt, actual, nil))
}

// SettleCostsSoon is SettleSoon with named costs. It does not keep actual. Costs that are unknown
// or have no price are logged, and the others are settled.
func (c *Client) SettleCostsSoon(receipt string, actual policy.Costs) {
	c.settleSoon(settlement(receipt, 0, new(maps.Clone(actual))))
}

// SettleUsage is Settle with the usage object and the model of a provider's response.
func (c *Client) SettleUsage(ctx context.Context, receipt string, s policy.Settlement) (policy.Decision, error) {
	reply, err := c.do(ctx, usageSettlement(receipt, s))
	return reply.Decision, err
}

// SettleUsageSoon is SettleCostsSoon with the usage object and the model of a provider's response.
// It does not keep s.
func (c *Client) SettleUsageSoon(receipt string, s policy.Settlement) {
	s.SkipUnpriced = true
	c.settleSoon(usageSettlement(receipt, s))
}

// usageSettlement returns a call with a copy of s.
func usageSettlement(receipt string, s policy.Settlement) wire.Call {
	call := wire.Call{Op: wire.SettleUsage, Token: receipt, Usage: string(s.Usage), Model: s.Model, SkipUnpriced: s.SkipUnpriced, Partial: s.Partial}
	for _, added := range s.Calls {
		call.Calls = append(call.Calls, wire.ModelCall{Usage: string(added.Usage), Model: added.Model})
	}
	if s.Costs != nil {
		call.Request.Costs = new(maps.Clone(s.Costs))
	}
	return call
}

func settlement(receipt string, cost int64, costs *policy.Costs) wire.Call {
	return wire.Call{Op: wire.Settle, Token: receipt, Request: policy.Request{Cost: cost, Costs: costs}}
}

func (c *Client) settleSoon(call wire.Call) {
	done := make(chan struct{})
	if !c.spawn(func() {
		defer close(done)
		c.logLost(c.settlePriced(call))
	}) {
		c.logLost(ErrClosed)
		return
	}
	select {
	case <-done:
	case <-time.After(settleSoonWait):
	}
}

// settlePriced executes a settlement without the costs that the node refuses by name.
func (c *Client) settlePriced(call wire.Call) error {
	if call.Request.Costs == nil || call.SkipUnpriced {
		return c.persist(call)
	}
	skipped, err := policy.SkipUnpriced(*call.Request.Costs, func(costs policy.Costs) error {
		return c.persist(settlement(call.Token, 0, &costs))
	})
	if err == nil && len(skipped) > 0 {
		if _, due := c.unpricedLog.Due(struct{}{}, time.Now()); due {
			c.options.Logger.Warn(policy.UnpricedWarning, "costs", skipped)
		}
	}
	return err
}

func (c *Client) logLost(err error) {
	if err == nil {
		return
	}
	message := "a rate limit cost was not settled; its estimate stays charged"
	if errors.Is(err, policy.ErrMaybeApplied) {
		message = "a rate limit cost was possibly not settled; its estimate may stay charged"
	}
	if _, due := c.lostLog.Due(struct{}{}, time.Now()); due {
		c.options.Logger.Warn(message, "error", err)
	}
}

// persist executes an idempotent call, with retries.
func (c *Client) persist(call wire.Call) error {
	return c.retry(func() error {
		_, err := c.do(context.Background(), call)
		return err
	})
}

// retry repeats attempt a few times while it fails. Close ends the pause before one last attempt.
func (c *Client) retry(attempt func() error) error {
	for try := 1; ; try++ {
		err := attempt()
		isFinal := errors.Is(err, policy.ErrInput) && !isTokenError(err) // SetToken may be about to replace the token
		if err == nil || isFinal || try == persistTries {
			return err
		}
		select {
		case <-time.After(persistPause << (try - 1)):
		case <-c.life.Done():
			return attempt()
		}
	}
}
