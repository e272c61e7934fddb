package decide

import (
	"context"

	"github.com/murmurate/murmurate/internal/node/receipt"
)

// maxSettling bounds the settlements that wait for other nodes while nobody
// waits for them.
const maxSettling = 256

// SettleSoon implements murmurate.Node.SettleSoon and SettleCostsSoon.
func (e *Engine) SettleSoon(receiptText string, actual Actual) {
	b, err := e.settleable(receiptText, actual)
	if err != nil {
		e.outages.unsettled(err)
		return
	}
	settle := func() {
		if _, err := e.settle(context.Background(), b); err != nil {
			e.outages.unsettled(err)
		}
	}
	if e.countsAll(b.receipt) {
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

// countsAll reports whether this node needs no other to settle r.
func (e *Engine) countsAll(r *receipt.Receipt) bool {
	v := e.options.View()
	for i := range r.Parts {
		if p := &r.Parts[i]; p.Place == receipt.Owner && v.OwnerID(p.Subject) != e.options.Name {
			return false
		}
	}
	return true
}

// Close waits for the settlements under way, and lets none begin after
// that that nobody waits for.
func (e *Engine) Close(ctx context.Context) error {
	for range cap(e.settling) {
		select { // first, so that nothing to wait for takes no time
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
