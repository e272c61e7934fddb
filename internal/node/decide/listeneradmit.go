package decide

import (
	"context"
	"errors"
	"time"

	"github.com/murmurate/murmurate/internal/base/admission"
	"github.com/murmurate/murmurate/limiter"
)

// Pass lets a listener make the calls of one request. The listener gets it before the first of them,
// so that the queue never refuses a part of a transaction.
type Pass struct {
	// deadline is until when the calls may wait for other nodes. Zero means the cluster's deadline.
	deadline time.Time
	permit   admission.Permit
	// missed is set once an owner has not answered.
	missed bool
}

// Admit waits until a listener may make calls for keys, and then fills the zero p, which the caller must
// release. deadline is until when the caller can wait for the queue and for other nodes, or zero.
//
// The error is admission.ErrOverloaded or context.Canceled.
func (e *Engine) Admit(ctx context.Context, o limiter.Origin, deadline time.Time, keys []limiter.Subject, p *Pass) (err error) {
	p.deadline = deadline
	demand := admission.Demand{Checks: len(keys), Flow: uint64(o)}
	for _, key := range keys[:min(len(keys), chunkSize)] { // only one round is in flight at a time
		e.options.Router.AddCall(&demand, key, false)
	}
	if e.options.Queue.TryEnter(&demand, &p.permit) {
		return nil
	}

	p.permit, err = e.wait(ctx, demand, &admission.Patience{Deadline: deadline})
	if errors.Is(err, admission.ErrSilent) {
		p.deadline = time.Now() // the router then sends nothing, and this node counts by itself
		return nil
	}
	return err
}

// Release ends the calls of p, and makes it zero again.
func (p *Pass) Release() {
	p.permit.Release(!p.missed)
	*p = Pass{}
}
