package decide

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/murmurate/murmurate/internal/node/receipt"
)

const (
	// maxSettling is the most first attempts that run in the background. Further ones block their
	// callers.
	maxSettling = 256
	// maxRetrying is the most failed settlements that are being repeated. Further ones are lost.
	maxRetrying = 8192
	// settleRetries and settlePause say how a failed settlement is repeated. The pauses double,
	// and together outlast a failover.
	settleRetries = 5
	settlePause   = 250 * time.Millisecond
)

// SettleSoon implements murmurate.Node.SettleSoon, SettleCostsSoon and SettleUsageSoon.
func (e *Engine) SettleSoon(receiptText string, actual Actual) {
	actual.skipsUnpriced = true
	b, err := e.openReceipt(receiptText, actual)
	if err != nil {
		e.warnings.unsettled(err)
		return
	}

	b.unawaited = true
	if e.settlesLocally(b.receipt) {
		e.settleOrRetry(b)
		return
	}

	select {
	case e.settling <- struct{}{}:
		go func() {
			defer func() { <-e.settling }()
			e.settleOrRetry(b)
		}()
	default:
		// Too many settlements are in the background, or Close has taken all tokens. The caller waits.
		e.settleOrRetry(b)
	}
}

// settleOrRetry makes one attempt to settle b, and continues in the background if that fails.
func (e *Engine) settleOrRetry(b *bill) {
	_, err := e.settleAll(context.Background(), b)
	if err != nil && !errors.Is(err, ErrClosed) {
		select {
		case e.retrying <- struct{}{}:
			go func() {
				defer func() { <-e.retrying }()
				e.reportSettlement(e.retrySettlement(b))
			}()
			return
		default:
			// There is no room to repeat it, so this failure is final.
		}
	}
	e.reportSettlement(err)
}

// retrySettlement repeats b a few times while it fails. Close ends the pause before one last attempt.
func (e *Engine) retrySettlement(b *bill) error {
	for try := 1; ; try++ {
		last := try == settleRetries
		select {
		case <-time.After(settlePause << (try - 1)):
		case <-e.closing:
			last = true
		}

		_, err := e.settleAll(context.Background(), b)
		if err == nil || last {
			return err
		}
	}
}

// reportSettlement counts the final outcome of a settlement, and logs a failure.
func (e *Engine) reportSettlement(err error) {
	if err == nil {
		e.observeSettlement(outcomeSettled)
		return
	}
	e.observeSettlement(outcomeFailed)
	e.warnings.unsettled(err)
}

// settlesLocally reports whether this node needs no other to settle r.
func (e *Engine) settlesLocally(r *receipt.Receipt) bool {
	v := e.options.View()
	for i := range r.Parts {
		if p := &r.Parts[i]; p.Place == receipt.Owner && v.OwnerID(p.Subject) != e.options.Name {
			return false
		}
	}
	return true
}

// Close waits for the settlements in the background, and gives those that have failed one last
// attempt. Later ones block their callers, and are not repeated.
func (e *Engine) Close(ctx context.Context) error {
	e.closeOnce.Do(func() { close(e.closing) })

	// First attempts are awaited first, because one that fails needs a token of retrying.
	settlingErr := fillSemaphore(ctx, e.settling)
	retryingErr := fillSemaphore(ctx, e.retrying)
	return cmp.Or(settlingErr, retryingErr)
}

// fillSemaphore takes all tokens of a semaphore, and so waits for their holders.
func fillSemaphore(ctx context.Context, tokens chan<- struct{}) error {
	for range cap(tokens) {
		select { // an expired ctx is no error if there is nothing to wait for
		case tokens <- struct{}{}:
			continue
		default:
		}
		select {
		case tokens <- struct{}{}:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	return nil
}
