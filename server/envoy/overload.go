package envoy

import (
	"context"
	"errors"
	"time"

	core "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	rls "github.com/envoyproxy/go-control-plane/envoy/service/ratelimit/v3"

	"github.com/murmurate/murmurate/internal/budget"
	"github.com/murmurate/murmurate/internal/node/decide"
	"github.com/murmurate/murmurate/internal/overload"
	"github.com/murmurate/murmurate/limiter"
)

// awaitTurn takes c through the node's queue. If it gives up there, its descriptors are over their limits
// for a second. After an error, Envoy would let the request pass, and so a flood would switch limits off.
func (c *call) awaitTurn(ctx context.Context) error {
	for i := range c.descriptors {
		if d := &c.descriptors[i]; d.counted() {
			c.engine.Expect(&c.pass, d.key)
		}
	}
	err := c.engine.Admit(ctx, limiter.OriginEnvoy, &c.pass)
	if !errors.Is(err, overload.ErrOverloaded) {
		return err
	}

	for i := range c.descriptors {
		// Envoy does not repeat a refund, so that is still counted.
		if d := &c.descriptors[i]; d.counted() && !d.refund {
			d.treatment = refused
			d.setResult(true, 0, time.Second, limiter.SourceFailClosed)
		}
	}
	return nil
}

// awaitMemory reports whether hold has got the memory to decode size bytes, in time for an answer.
func awaitMemory(ctx context.Context, hold *budget.Hold, size int) bool {
	if deadline, limited := ctx.Deadline(); limited {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, time.Until(deadline)/2)
		defer cancel()
	}
	return hold.Run() && hold.Grow(size) && hold.Work(ctx, size)
}

// refuseUnread answers a call that there is no memory to decode.
func (s *Server) refuseUnread() *rls.RateLimitResponse {
	label := s.rules.Load().domain("").label
	s.engine.ReportOutcome(decide.Failed, decide.Decision{Label: label, Outcome: decide.Failed, Source: limiter.SourceFailClosed})

	set := s.settings.Load()
	response := &rls.RateLimitResponse{OverallCode: responseCode(!set.ShadowMode)}
	if set.RetryAfter && !set.ShadowMode {
		response.ResponseHeadersToAdd = []*core.HeaderValue{{Key: "Retry-After", Value: "1"}}
	}
	return response
}
