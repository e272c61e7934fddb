package decide

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/murmurate/murmurate/internal/node/receipt"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
	"github.com/murmurate/murmurate/policy/tokenusage"
)

// ProviderUsage settles by a provider's usage object and the model that has answered.
func ProviderUsage(s policy.Settlement) Actual {
	return Actual{named: true, costs: s.Costs, usage: s.Usage, model: s.Model, calls: s.Calls, partial: s.Partial, skipsUnpriced: s.SkipUnpriced}
}

// usageCosts works out what each limit of one receipt is charged for a usage object and a model.
type usageCosts struct {
	modelCalls
	policies      *policy.Set
	costs         policy.Costs // those that are not in usage
	skipsUnpriced bool

	taken         bool     // some limit has taken the usage
	unpriced      []string // the costs that were left out
	ignoring      []string // the policies with a limit of tokens or money that has taken nothing
	misnamed      []string // the prices that seem meant for cached tokens, but get none
	unknownModels []unknownModel
}

// unknownModel is a model for which a policy has no prices.
type unknownModel struct{ policy, model string }

// newUsageCosts returns nil if a has neither a usage object nor a model. The error is a policy.ErrInput.
func newUsageCosts(a Actual, policies *policy.Set) (*usageCosts, error) {
	calls, err := readModelCalls(a)
	if err != nil {
		return nil, err
	}
	if calls.usage == nil && a.model == "" {
		return nil, nil
	}

	request := policy.Request{Costs: &a.costs}
	if err := request.Validate(); err != nil {
		return nil, err
	}
	u := &usageCosts{
		policies:      policies,
		modelCalls:    calls,
		costs:         make(policy.Costs),
		skipsUnpriced: a.skipsUnpriced,
	}

	for name, units := range a.costs {
		if _, reported := u.usage[name]; reported {
			// The caller's number replaces the provider's. It stays in usage, where cached tokens, for
			// example, are known to be a part of the input, and so are not priced twice.
			u.usage[name] = units
		} else {
			u.costs[name] = units
		}
	}
	return u, nil
}

// of returns the actual cost of limit i of p. The error is a policy.ErrInput.
func (u *usageCosts) of(p *receipt.Part, i int) (policy.LimitCost, error) {
	l := &p.Limits[i]
	if l.Unit == limiter.Money {
		return u.amount(p, policy.LimitCost{Name: l.UnitLabel(), Units: p.Estimate(i)}, l.UnitName)
	}

	// The limit's own name takes precedence over its unit. For each of the two, a cost that the caller
	// has given takes precedence over the usage object.
	c := settledCost(p, i, u.costs, u.policies)
	for _, name := range [...]string{c.Name, c.Unit} {
		if u.usage != nil && tokenusage.IsKind(name) {
			c.Units = u.count(name, p.Estimate(i))
			u.taken = true
			return c, nil
		}
		if _, given := u.costs[name]; given {
			return c, nil
		}
	}
	if l.Unit == limiter.Tokens {
		u.noteIgnoring(p)
	}
	return c, nil
}

// count returns the units of a kind in all calls together.
func (u *usageCosts) count(kind string, estimate int64) int64 {
	units, given := u.costs[kind]
	if !given {
		units = min(u.usage.Count(kind, estimate), limiter.MaxCount)
	}
	for _, call := range u.added {
		units = min(units+call.Usage.Count(kind, 0), limiter.MaxCount)
	}
	return units
}

// amount returns c, the estimate of a money limit of p, with the actual amount as its units.
func (u *usageCosts) amount(p *receipt.Part, c policy.LimitCost, currency string) (policy.LimitCost, error) {
	if amount, given := u.costs.Of(c); given {
		c.Units = amount
		return c, nil
	}
	if p.Quote == nil {
		u.noteIgnoring(p)
		return c, nil
	}

	// Each source of costs overrides the one before: the estimates, the usage object, the caller's costs.
	quote := u.quoteFor(p, u.model, currency)
	costs := make(policy.Costs)
	if isPriceOfEstimates(p.Quote, c) {
		costs = estimatesOf(quote) // another model changes their price, even if nothing else is reported
	}
	maps.Copy(costs, u.split(p, quote, u.usage))
	maps.Copy(costs, u.costs)
	total, err := u.price(p, quote, c, costs)
	if err != nil {
		return c, err
	}
	allPriced := u.onlyAdded || hasPrices(quote)

	// The estimates, and with them the fee per request, have been accounted for above.
	for _, call := range u.added {
		quote := withoutEstimates(u.quoteFor(p, call.Model, currency))
		price, err := u.price(p, quote, policy.LimitCost{Name: c.Name}, u.split(p, quote, call.Usage))
		if err != nil {
			return c, err
		}
		total = min(total+price, limiter.MaxCount)
		allPriced = allPriced && hasPrices(quote)
	}

	if !allPriced {
		total = max(total, c.Units) // the check gave an amount in place of a known model, and that must not be refunded
	}
	c.Units = total
	return c, nil
}

// price returns the price of one call's costs, or 0 if quote has no prices. It may modify costs.
func (u *usageCosts) price(p *receipt.Part, quote *policy.Quote, estimate policy.LimitCost, costs policy.Costs) (int64, error) {
	for _, name := range unpricedCosts(quote, costs, u.costs) {
		if !u.skipsUnpriced && !p.Shadow {
			return 0, u.unpricedError(p, name)
		}
		if !slices.Contains(u.unpriced, name) {
			u.unpriced = append(u.unpriced, name)
		}
		costs[name] = 0
	}
	if !hasPrices(quote) {
		return 0, nil
	}
	return quote.Settle(estimate, costs)
}

// quoteFor returns the prices of a model, with the estimates of p. These are the prices of the check,
// unless the model has another price set.
func (u *usageCosts) quoteFor(p *receipt.Part, model, currency string) *policy.Quote {
	if model == "" {
		return p.Quote
	}
	quote := u.policies.ModelQuote(p.Policy, model, currency)
	if quote == nil {
		if current, err := u.policies.Policy(p.Policy); err == nil && current.Prices.By != "" {
			u.unknownModels = append(u.unknownModels, unknownModel{p.Policy, model})
		}
		return p.Quote
	}
	if p.IsPricedBy(quote.Set) {
		return p.Quote
	}

	// The new set may price other kinds of tokens, so each estimate moves to the nearest kind that it prices.
	estimates := make(policy.Costs)
	for _, item := range p.Quote.Items {
		name := cmp.Or(tokenusage.Nearest(item.Name, pricedIn(quote)), item.Name)
		estimates[name] += item.Units
	}

	fee := limiter.Requests.String()
	checkHadFee := pricedIn(p.Quote)(fee)
	if !checkHadFee {
		// The new set may have a fee per request, for which the check made no estimate.
		estimates[fee] = max(estimates[fee], 1)
	}

	for i := range quote.Items {
		quote.Items[i].Units = estimates[quote.Items[i].Name]
	}
	return quote
}

// split returns usage as costs of quote, which belongs to p.
func (u *usageCosts) split(p *receipt.Part, quote *policy.Quote, usage tokenusage.Usage) policy.Costs {
	if usage == nil {
		return nil
	}
	takesUsage := false // some price is for a kind of token that usage objects report
	awaitsCost := false // some price, other than the fee per request, has no cost from the caller
	for _, item := range quote.Items {
		_, given := u.costs[item.Name]
		takesUsage = takesUsage || tokenusage.IsKind(item.Name)
		awaitsCost = awaitsCost || (!given && item.Name != limiter.Requests.String())
		if !given && !tokenusage.IsKind(item.Name) && strings.Contains(item.Name, "cache") {
			u.misnamed = append(u.misnamed, item.Name)
		}
	}

	if !takesUsage {
		if awaitsCost {
			u.noteIgnoring(p)
		}
		return nil
	}

	u.taken = true
	return usage.Split(pricedIn(quote), estimatesOf(quote)[tokenusage.Tokens])
}

// noteIgnoring records that a limit of p counts tokens or money, but takes nothing from the usage object.
func (u *usageCosts) noteIgnoring(p *receipt.Part) {
	if u.usage != nil && !p.Shadow {
		u.ignoring = append(u.ignoring, p.Policy)
	}
}

// checkTaken returns an InputError if the settlement would close the receipt and count nothing, although
// a limit counts tokens or money.
func (u *usageCosts) checkTaken() error {
	if u.taken || len(u.costs) > 0 || len(u.ignoring) == 0 {
		return nil
	}
	return &policy.InputError{Field: "usage", Detail: fmt.Sprintf(
		"no limit or price of policy %q takes it: name its costs input_tokens and output_tokens, or give costs or amounts instead", u.ignoring[0])}
}

// unpricedError returns the InputError for a cost without a price. It names the field that gave the cost.
func (u *usageCosts) unpricedError(p *receipt.Part, name string) error {
	field := "model"
	if _, given := u.costs[name]; given {
		field = "costs." + name
	} else if u.usage != nil {
		field = "usage"
	}
	return &policy.InputError{Field: field, Detail: fmt.Sprintf(
		"policy %q has no price for the %s of this call: give the amount in amounts, and add the price to the model's set (0 if it is free)", p.Policy, name)}
}

// unpricedCosts returns the costs that have units and need a price that quote lacks. given holds those
// of costs that the caller has named. Requests need no price, because a fee per request is optional.
func unpricedCosts(quote *policy.Quote, costs, given policy.Costs) (names []string) {
	units := estimatesOf(quote)
	maps.Copy(units, costs)
	pricesTokens := false
	for _, item := range quote.Items {
		pricesTokens = pricesTokens || tokenusage.IsWithin(item.Name, tokenusage.Tokens)
		if !hasPrice(item) && units[item.Name] > 0 && item.Name != limiter.Requests.String() {
			names = append(names, item.Name)
		}
		delete(units, item.Name)
	}

	// No price set of the policy names the remaining costs. If it prices only input tokens, for example,
	// the output tokens of a usage object would silently be free. Units that the caller has given are
	// left out, because newBill checks those with [policy.Set.CheckCosts].
	for _, side := range [...]string{tokenusage.Input, tokenusage.Output} {
		if pricesTokens && units[side] > given[side] {
			names = append(names, side)
		}
	}
	return names
}

// isPriceOfEstimates reports whether c, the estimate of a money limit, is 0 or came from quote. Otherwise
// the check gave an amount.
func isPriceOfEstimates(quote *policy.Quote, c policy.LimitCost) bool {
	price, err := quote.Settle(c, estimatesOf(quote))
	return c.Units == 0 || (err == nil && price == c.Units)
}

// estimatesOf returns the estimated units of each cost in quote.
func estimatesOf(quote *policy.Quote) policy.Costs {
	costs := make(policy.Costs, len(quote.Items))
	for _, item := range quote.Items {
		costs[item.Name] = item.Units
	}
	return costs
}

// withoutEstimates returns a copy of quote that has no units.
func withoutEstimates(quote *policy.Quote) *policy.Quote {
	bare := *quote
	bare.Items = slices.Clone(quote.Items)
	for i := range bare.Items {
		bare.Items[i].Units = 0
	}
	return &bare
}

func hasPrices(quote *policy.Quote) bool { return slices.ContainsFunc(quote.Items, hasPrice) }

func hasPrice(item policy.QuoteItem) bool { return item.Price != policy.NoPrice }

// pricedIn returns a function that reports whether quote has a price for a cost.
func pricedIn(quote *policy.Quote) func(name string) bool {
	return func(name string) bool {
		return slices.ContainsFunc(quote.Items, func(item policy.QuoteItem) bool { return item.Name == name && hasPrice(item) })
	}
}
