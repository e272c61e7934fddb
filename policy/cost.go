package policy

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/murmurate/murmurate/limiter"
)

// Cost sets the cost of a request whose check gives none. The first that applies is used:
// Attr, ByMethod, Default.
type Cost struct {
	// Default must not be negative. 0 means 1.
	Default int64
	// ByMethod sets the cost for some HTTP methods.
	ByMethod []MethodCost
	// Attr, if not empty, names the attribute that holds the cost, a whole number of at
	// least 1.
	Attr string
	// Named configures the costs that some limits take instead.
	Named []NamedCost
}

// MethodCost is the cost of requests with one method.
type MethodCost struct {
	// Method is in upper case.
	Method string `json:"method" yaml:"method"`
	// Cost is at least 1.
	Cost int64 `json:"cost" yaml:"cost"`
}

// validateCost reports the errors in p.Cost, including costs that a limit could never admit.
func (p *Policy) validateCost(report reportFunc) {
	c := &p.Cost
	if c.Default < 0 {
		report("default", "must not be negative")
	}
	checkCostFits(c.Default, p.Limits, p.Name, "default", report)
	seen := make(map[string]bool)
	for i, m := range c.ByMethod {
		path := indexed("by_method", i)
		checkMethod(m.Method, seen, path+".method", report)
		if m.Cost < 1 {
			report(path+".cost", "must be at least 1, got %d; list free requests under exempt", m.Cost)
		}
		checkCostFits(m.Cost, p.Limits, p.Name, path+".cost", report)
	}
	if c.Attr != "" {
		if _, err := namedSource(KeyAttr, c.Attr); err != nil {
			report("attr", "%v", err)
		}
	}
	p.validateNamedCosts(report)
}

// checkCostFits reports an error for each limit whose capacity is below cost. It skips
// concurrency and money limits, which do not take it, soft limits, and limits with a count
// of 0, which are meant to deny everything.
func checkCostFits(cost int64, limits []limiter.Limit, policy, field string, report reportFunc) {
	for i := range limits {
		l := &limits[i]
		if isLinked(l, limits, policy) {
			continue // a cost can be divided among such limits
		}
		if most := l.Capacity(); !isConcurrency(*l) && !isMoney(*l) && !l.Soft && most > 0 && cost > most && l.Validate() == nil {
			report(field, "%d is more than limit %q can ever hold (%d)", cost, clip(cmp.Or(l.Name, policy)), most)
		}
	}
}

// forRequest returns the cost of v, which is at least 1.
func (c *Cost) forRequest(v *view) (int64, error) {
	if c.Attr != "" {
		if written := v.Attr(c.Attr); written != "" {
			return attributeCost(c.Attr, written, 1)
		}
	}
	i := slices.IndexFunc(c.ByMethod, func(m MethodCost) bool { return m.Method == v.method })
	if i < 0 && v.method == methodHead {
		i = slices.IndexFunc(c.ByMethod, func(m MethodCost) bool { return m.Method == methodGet })
	}
	if i >= 0 {
		return c.ByMethod[i].Cost, nil
	}
	return max(c.Default, 1), nil
}

// attributeCost parses written, the value of the named attribute, as a cost. It returns an
// InputError if the cost is malformed or less than least.
func attributeCost(name, written string, least int64) (int64, error) {
	cost, err := ParseSize(written)
	if err == nil && cost < least {
		err = fmt.Errorf("must be at least %d, got %d", least, cost)
	}
	if err != nil {
		return 0, &InputError{Field: "attributes." + name, Detail: fmt.Sprintf("is the request's cost and %v", err)}
	}
	return cost, nil
}
