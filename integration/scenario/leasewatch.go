package scenario

import (
	"context"
	"log/slog"
	"sync"
	"time"
)

// usualLease is the ownership lease of a small cluster on a fast network.
const usualLease = 300 * time.Millisecond

// leaseWatch follows the length of the ownership lease, which only the nodes' debug log shows. Slow
// nodes make the lease grow, and a failover takes that much longer until the last long one has expired.
type leaseWatch struct {
	mu     sync.Mutex
	latest time.Duration
	// longUntil is when the leases of the epochs before the latest have expired.
	longUntil time.Time
}

func (w *leaseWatch) noteEpoch(lease time.Duration) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if end := time.Now().Add(w.latest); w.latest > usualLease && end.After(w.longUntil) {
		w.longUntil = end
	}
	w.latest = lease
}

// isUsual reports whether no node can still hold a long lease.
func (w *leaseWatch) isUsual() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.latest <= usualLease && !time.Now().Before(w.longUntil)
}

// leaseHandler shows each new epoch to a leaseWatch, and passes on all but the debug lines.
type leaseHandler struct {
	slog.Handler
	watch *leaseWatch
}

func (leaseHandler) Enabled(context.Context, slog.Level) bool { return true }

func (h leaseHandler) Handle(ctx context.Context, r slog.Record) error {
	if r.Level > slog.LevelDebug {
		return h.Handler.Handle(ctx, r)
	}
	if r.Message == "members agreed on a new epoch" {
		for a := range r.Attrs {
			if a.Key == "lease" {
				h.watch.noteEpoch(a.Value.Duration())
			}
		}
	}
	return nil
}

func (h leaseHandler) WithAttrs(attrs []slog.Attr) slog.Handler {
	return leaseHandler{h.Handler.WithAttrs(attrs), h.watch}
}
