package httpapi

import (
	"net/http"
	"time"

	"github.com/murmurate/murmurate/policy"
)

// CostAfter returns the cost of a request that has been served, which must not be negative.
// status and header are the response's, bytes is the length of the body that the handler
// wrote, and elapsed is how long the handler ran. It must not modify or retain header.
type CostAfter func(status int, header http.Header, bytes int64, elapsed time.Duration) int64

// Settler is the part of a node that a [Middleware] needs for [WithCostAfter].
type Settler interface {
	// SettleSoon replaces a receipt's estimated cost with the actual cost, once. It waits only
	// briefly for other nodes, and reports its own errors, for example in its log.
	SettleSoon(receipt string, actual int64)
}

// serveAndSettle calls next and then settles the request's actual cost, even if next panics.
func (m *middleware) serveAndSettle(w http.ResponseWriter, r *http.Request, next http.Handler, receipt string) {
	ctx := r.Context()
	if m.after == nil && m.costs.after == nil { // nothing looks at the response
		defer m.settleReported(ctx, receipt)
		next.ServeHTTP(w, r)
		return
	}
	metered := &meter{ResponseWriter: w}
	returned := false
	began := time.Now()
	defer func() {
		if m.settleReported(ctx, receipt) {
			return
		}
		if metered.status == 0 {
			metered.status = http.StatusOK
			if !returned {
				metered.status = http.StatusInternalServerError
			}
		}
		if m.costs.after != nil {
			m.node.(CostsSettler).SettleCostsSoon(receipt, m.costs.after(r, metered.status, metered.Header(), metered.bytes, time.Since(began)))
			return
		}
		cost := m.after(metered.status, metered.Header(), metered.bytes, time.Since(began))
		if cost < 0 {
			m.negativeLogged.Do(func() {
				m.log.ErrorContext(ctx, "the function of WithCostAfter returned a negative cost; the estimate stays charged", "cost", cost)
			})
			return
		}
		m.settler.SettleSoon(receipt, cost)
	}()
	next.ServeHTTP(metered.writer(), r)
	returned = true
}

// refund settles at cost 0 a request that was admitted but will not be served.
func (m *middleware) refund(d *policy.Decision) {
	if settler, ok := m.node.(Settler); ok && d.Receipt != "" {
		settler.SettleSoon(d.Receipt, 0)
	}
}
