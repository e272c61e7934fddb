package middleware

import (
	"net/http"
	"time"

	"github.com/murmurate/murmurate/policy"
)

// addCosts sets the named costs of r in check. It returns a message if they are invalid.
func (m *Limiter) addCosts(check *policy.Request, r *http.Request) (misuse string) {
	check.Receipt = check.Receipt || m.CostsAfter != nil || m.ReportedCosts
	if m.Costs == nil {
		return ""
	}
	check.Costs = new(m.Costs(r))
	if err := (&policy.Request{Costs: check.Costs}).Validate(); err != nil {
		return "the function of WithCosts returned an invalid cost: " + err.Error()
	}
	return ""
}

// serveAndSettle calls next and then settles the request's actual cost, even if next panics.
func (m *Limiter) serveAndSettle(w http.ResponseWriter, r *http.Request, next http.Handler, receipt string) {
	ctx := r.Context()
	returned := false
	if m.CostAfter == nil && m.CostsAfter == nil { // nothing looks at the response
		defer func() { m.settleReported(ctx, receipt, !returned) }()
		next.ServeHTTP(w, r)
		returned = true
		return
	}
	metered := &meter{ResponseWriter: w}
	began := time.Now()
	defer func() {
		if m.settleReported(ctx, receipt, !returned) {
			return
		}
		if metered.status == 0 {
			metered.status = http.StatusOK
			if !returned {
				metered.status = http.StatusInternalServerError
			}
		}
		if m.CostsAfter != nil {
			m.Node.(CostsSettler).SettleCostsSoon(receipt, m.CostsAfter(r, metered.status, metered.Header(), metered.bytes, time.Since(began)))
			return
		}
		cost := m.CostAfter(metered.status, metered.Header(), metered.bytes, time.Since(began))
		if cost < 0 {
			m.negativeLogged.Do(func() {
				m.Log.ErrorContext(ctx, "the function of WithCostAfter returned a negative cost; the estimate stays charged", "cost", cost)
			})
			return
		}
		m.settler.SettleSoon(receipt, cost)
	}()
	next.ServeHTTP(metered.writer(), r)
	returned = true
}

// refund settles at cost 0 a request that was admitted but will not be served.
func (m *Limiter) refund(d *policy.Decision) {
	if settler, ok := m.Node.(Settler); ok && d.Receipt != "" {
		settler.SettleSoon(d.Receipt, 0)
	}
}
