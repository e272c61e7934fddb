package decide

import (
	"context"

	"github.com/murmurate/murmurate/internal/node/receipt"
)

// maxSettling is the most settlements that run in the background. Further ones block their
// callers.
const maxSettling = 256

// SettleSoon implements murmurate.Node.SettleSoon and SettleCostsSoon.
func (e *Engine) SettleSoon(receiptText string, actual Actual) {
	b, err := e.openReceipt(receiptText, actual)
	if err != nil {
		e.warnings.unsettled(err)
		return
	}
	settle := func() {
		if _, err := e.settle(context.Background(), b); err != nil {
			e.warnings.unsettled(err)
		}
	}
	if e.settlesLocally(b.receipt) {
		settle()
		return
	}
	select {
	case e.settling <- struct{}{}:
		go func() {
			defer func() { <-e.settling }()
			settle()
		}()
	default:
		settle()
	}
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

// Close waits for the settlements in the background. Later ones block their callers.
func (e *Engine) Close(ctx context.Context) error {
	for range cap(e.settling) {
		select { // an expired ctx is no error if there is nothing to wait for
		case e.settling <- struct{}{}:
			continue
		default:
		}
		select {
		case e.settling <- struct{}{}:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	return nil
}
