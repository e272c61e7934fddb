package httpapi

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/murmurate/murmurate/internal/access"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

// plainCost is the entry for Adjustment.Cost in a sum of adjustments. No named cost has this name.
const plainCost = ""

// auditAdjustment logs an adjustment. It omits the ID, which callers often build from the key.
// restricted is set if it needed more than a check token.
func (a *API) auditAdjustment(r *http.Request, adjustment *policy.Adjustment, restricted bool, d *policy.Decision, err error) {
	if errors.Is(err, policy.ErrInput) {
		return
	}
	message := "usage adjusted"
	if err != nil {
		message = "adjustment not confirmed"
	}
	amounts := amountsOf(adjustment)
	if byOperator := restricted || a.caller.May(access.Manage); !byOperator {
		added := amounts
		if d.Repeated {
			added = nil
		}
		if a.summedUp(message, adjustment.Target.Policy, added) {
			return
		}
	}

	attrs := append(a.targetLogAttrs(&adjustment.Target), amountLogAttrs(amounts)...)
	if err == nil {
		attrs = append(attrs, "repeated", d.Repeated, "new", describeUsage(d))
	}
	a.auditOutcome(r, message, err, attrs)
}

// amountsOf returns the costs of an adjustment, with its plain cost under plainCost.
func amountsOf(adjustment *policy.Adjustment) policy.Costs {
	amounts := policy.Costs{plainCost: adjustment.Cost}
	maps.Copy(amounts, adjustment.Costs)
	maps.DeleteFunc(amounts, func(_ string, units int64) bool { return units == 0 }) // such a cost may have any name
	return amounts
}

// amountLogAttrs returns attributes such as cost=5 or costs=tokens:-500,usd:-2.50.
func amountLogAttrs(amounts map[string]int64) (attrs []any) {
	var named []string
	for name, units := range amounts {
		switch currency, isAmount := policy.AmountCurrency(name); {
		case name == plainCost:
			attrs = append(attrs, "cost", units)
		case isAmount:
			named = append(named, fmt.Sprintf("%s:%v", currency, policy.Amount(units)))
		default:
			named = append(named, fmt.Sprintf("%s:%d", name, units))
		}
	}
	if len(named) > 0 {
		slices.Sort(named)
		attrs = append(attrs, "costs", strings.Join(named, ","))
	}
	return attrs
}

// auditPause logs the pause of a request for request.TTL.
func (a *API) auditPause(r *http.Request, request *policy.Request, d *policy.Decision, err error) {
	if errors.Is(err, policy.ErrInput) {
		return
	}
	message := "key paused"
	if err != nil {
		message = "pause not confirmed"
	}

	// The Go client's transport pauses whenever a provider asks for that, whichever token it has.
	byOperator := a.caller.May(access.Manage) && !fromGoClient(r)
	name := cmp.Or(request.Policy, d.Policy)
	if !byOperator && a.summedUp(message, name, nil) {
		return
	}

	attrs := []any{"policy", name}
	if request.Policy != "" {
		target := policy.Target{Policy: request.Policy, Key: request.Key, AddressBits: a.addressBits()}
		if request.Key == "" {
			target.Attributes = request.Attributes
		}
		attrs = a.targetLogAttrs(&target)
	}
	a.auditOutcome(r, message, err, append(attrs, "for", min(request.TTL, limiter.MaxPause)))
}

// isRoutineReset reports whether an application may reset t all day, as a limiter does after each
// successful login. A reset that names a limit can delete usage that is billed, so it never is.
func isRoutineReset(t *policy.Target) bool { return policy.IsInline(t.Policy) && t.Limit == "" }

// peekBeforeReset bounds how long the audit log delays a reset while the key's owner does not answer.
const peekBeforeReset = time.Second

// usageBeforeReset describes the counters that a reset of t is about to clear, or returns "".
func (a *API) usageBeforeReset(r *http.Request, t *policy.Target) string {
	if fromGoClient(r) { // a limiter's reset must cost no more than its checks
		return ""
	}
	ctx, cancel := context.WithTimeout(r.Context(), peekBeforeReset)
	defer cancel()
	peeked := *t
	peeked.Limit = ""
	peeked.KeepUsage = false
	c, err := a.node.PeekTarget(ctx, peeked)
	if err != nil || !c.Decision.Source.Whole() {
		return ""
	}
	return describeUsage(&c.Decision)
}

// auditReset logs a reset. old is the result of usageBeforeReset.
func (a *API) auditReset(r *http.Request, t *policy.Target, old string, c *policy.Counters, err error) {
	message := "counters reset"
	if err != nil {
		message = "reset not confirmed"
	}
	if isRoutineReset(t) && a.summedUp(message, t.Policy, nil) {
		return
	}
	attrs := a.targetLogAttrs(t)
	if t.Limit != "" {
		attrs = append(attrs, "limit", t.Limit)
	}
	if old != "" {
		attrs = append(attrs, "old", old)
	}
	if len(c.Kept) > 0 {
		attrs = append(attrs, "kept", strings.Join(c.Kept, ","))
	}
	if len(c.Cleared) > 0 {
		attrs = append(attrs, "cleared", describeCleared(c.Cleared))
	}
	a.auditOutcome(r, message, err, attrs)
}

// describeCleared returns the usage that a reset has deleted, such as "month:61" or "budget:2.50".
func describeCleared(cleared []policy.ClearedUsage) string {
	var parts []string
	for _, c := range cleared {
		used := strconv.FormatInt(c.Used, 10)
		if _, isMoney := policy.AmountCurrency(c.Unit); isMoney {
			used = policy.Amount(c.Used).String()
		}
		parts = append(parts, c.Name+":"+used)
	}
	return strings.Join(parts, ",")
}

// describeUsage returns how much of each limit is used, such as "rate:2/5,month:22/20".
func describeUsage(d *policy.Decision) string {
	var parts []string
	banned := false
	for i := range d.Limits {
		l := &d.Limits[i]
		format := func(units int64) string {
			if l.Unit == limiter.Money {
				return policy.Amount(units).String()
			}
			return strconv.FormatInt(units, 10)
		}
		name := strings.TrimPrefix(l.Name, d.Policy+"/")
		if l.Cooling { // a peek then shows nothing as left, whatever is used
			banned = true
			continue
		}
		parts = append(parts, name+":"+format(max(l.Capacity-l.Remaining, 0)+l.Excess)+"/"+format(l.Capacity))
	}
	if banned {
		parts = append(parts, "banned-or-paused")
	}
	return cmp.Or(strings.Join(parts, ","), "none")
}
