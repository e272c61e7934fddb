package policy

import (
	"cmp"
	"fmt"
	"hash/maphash"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/murmurate/murmurate/limiter"
)

// declaration is the compiled form of the limits that a check brings.
type declaration struct {
	// limits are as the check gave them.
	limits []limiter.Limit
	plan   *Plan
	money  bool
	// rules compiles what overrides need. Most nodes have none.
	rules func() *rules
}

// declarations caches them by a hash. Callers can make up any number, and a miss only costs time.
var (
	declarations    [1024]atomic.Pointer[declaration]
	declarationSeed = maphash.MakeSeed()
)

// declarationOf validates and compiles the inline limits of r.
func declarationOf(r *Request) (*declaration, error) {
	var more []limiter.Limit
	if r.MoreLimits != nil {
		more = *r.MoreLimits
	}
	type identity struct {
		name          string
		count, period int64
	}
	hash := maphash.Comparable(declarationSeed, identity{r.Limit.Name, r.Limit.Count, int64(r.Limit.Period)})
	place := &declarations[hash%uint64(len(declarations))]
	if d := place.Load(); d != nil && d.limits[0] == *r.Limit && slices.Equal(d.limits[1:], more) {
		return d, nil
	}

	d, err := declare(append([]limiter.Limit{*r.Limit}, more...))
	if err == nil {
		place.Store(d)
	}
	return d, err
}

// errInlineQuota refuses a quota whose caller may expect it to be durable, which no inline limit can be.
var errInlineQuota = &InputError{Field: "limit.durable", Detail: "a quota that a check brings is not kept on disk, so a crash resets it: " +
	"define it in a policy, or accept that with \"durable\": false (in Go, Limit.InMemory)"}

func declare(limits []limiter.Limit) (*declaration, error) {
	for i := range limits { // their texts may point into the caller's buffer
		limits[i].Name = strings.Clone(limits[i].Name)
		limits[i].UnitName = strings.Clone(limits[i].UnitName)
	}
	name := cmp.Or(limits[0].Name, InlineName)
	if !ValidName(name) {
		return nil, &InputError{Field: "limit.name", Detail: fmt.Sprintf("%s, got %q", NameRule, clip(name))}
	}
	if err := checkInlineLimits(limits); err != nil {
		return nil, err
	}
	if slices.ContainsFunc(limits, isUndecidedQuota) {
		return nil, errInlineQuota
	}

	d := &declaration{limits: limits, money: slices.ContainsFunc(limits, isMoney)}
	d.rules = sync.OnceValue(func() *rules { return inlineRules(name, limits) })
	if len(limits) > 1 {
		d.plan = d.rules().plans[0]
	} else {
		only := limits[0] // a single limit keeps its own name
		if name == InlineName {
			only.Counter = inlineCounter(name, &only)
		}
		d.plan = NewPlan(&Policy{Name: name, Limits: []limiter.Limit{only}})
		d.plan.markInline()
	}
	return d, nil
}

// applyInline appends the Applied for r's inline limits to buf.
func applyInline(buf []Applied, r *Request, o *MatchOptions) ([]Applied, error) {
	if r.Policy != "" {
		return buf, &InputError{Field: "policy", Detail: "must be empty when the check brings its own limit"}
	}
	if r.Key == "" { // Apply has checked any other
		return buf, CheckKey(r.Key)
	}
	d, err := declarationOf(r)
	if err != nil {
		return buf, err
	}

	a := Applied{Plan: d.plan, Key: r.Key, Cost: max(r.Cost, 1)}
	found := append(buf, a) //nolint:gocritic // buf is the result after an error
	if len(o.Costs) > 0 || d.money {
		priced := rules{plans: []*Plan{d.plan}, money: d.money}
		if err := cmp.Or(priced.checkPlainCost(o), a.resolveCosts(&priced, nil, o)); err != nil {
			return buf, err
		}
		found, err = o.Costs.appendApplied(buf, &a)
		if err != nil {
			return buf, err
		}
	}
	if r.Isolated && (o.Override != nil || o.NetworkOverride != nil) {
		var client netip.Addr
		if o.NetworkOverride != nil && r.Attributes != nil {
			client = new(newView(r.Attributes)).address()
		}
		d.rules().applyOverrides(&found[len(buf)], 0, o, client)
	}
	return found, nil
}
