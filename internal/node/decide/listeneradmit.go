package decide

import (
	"context"
	"errors"
	"time"

	"github.com/murmurate/murmurate/internal/overload"
	"github.com/murmurate/murmurate/limiter"
)

// Pass takes the calls of a listener's request through the queue. The listener names their keys with
// [Engine.Expect], and calls [Engine.Admit] before the first call, so that the queue never refuses a part
// of a transaction. Calls with a zero Pass go around the queue.
type Pass struct {
	// Deadline is until when the request may wait for the queue and for other nodes. If it is zero,
	// each has its usual limit.
	Deadline time.Time

	demand overload.Demand
	permit overload.Permit
	// One of these is set once an owner has not answered. Limit has its own, because it may run beside Count.
	missedRound, missedLimit bool
}

// Expect adds a call for key to p.
func (e *Engine) Expect(p *Pass, key limiter.Subject) {
	if p.demand.Checks < chunkSize { // only one round is in flight at a time
		p.demand.Checks++
		e.options.Router.AddCall(&p.demand, key, false)
	}
}

// Admit waits until the calls that p expects may start. The error is overload.ErrOverloaded or
// context.Canceled. The caller must release p in any case, and before it waits for anything but an owner.
func (e *Engine) Admit(ctx context.Context, o limiter.Origin, p *Pass) (err error) {
	if p.demand.Checks == 0 || e.options.Queue.TryEnter(&p.demand, &p.permit) {
		return nil
	}

	f := flow{id: uint64(o), label: o.String()}
	p.permit, err = e.wait(ctx, p.demand, f, &overload.Patience{Deadline: p.Deadline})
	if errors.Is(err, overload.ErrSilent) {
		p.Deadline = noTimeLeft() // the router then sends nothing, and this node counts by itself
		return nil
	}
	if errors.Is(err, overload.ErrOverloaded) {
		for range p.demand.Checks {
			e.observeCause(limiter.CauseOverloaded, limiter.SourceFailClosed)
		}
	}
	return err
}

// Release ends the calls of p, and makes it zero again.
func (p *Pass) Release() {
	p.permit.Release(!p.missedRound && !p.missedLimit)
	*p = Pass{}
}
