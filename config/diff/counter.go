package diff

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

// Counter is a limit of a policy, as far as its counts depend on it. The limits of tiers and
// overrides share one Counter with the policy's own if they share its counts.
//
// Data directories store its JSON. Those of release 0.5 and earlier have only the fields up to Period.
type Counter struct {
	Policy  string   `json:"policy"`
	Key     []string `json:"key,omitempty"`
	Name    string   `json:"name"`
	Counter string   `json:"counter"`
	Tag     uint64   `json:"tag"`
	// Kind is the algorithm, the period and any currency as a file has them.
	Kind   string        `json:"kind,omitempty"`
	Period time.Duration `json:"period,omitempty"`

	Durable   bool `json:"durable,omitempty"`
	Protected bool `json:"protected,omitempty"`
	// Counts has the limit's count for each tier that uses this counter, and under noTier for
	// the other requests. It is empty if only overrides use the counter.
	Counts map[string]int64 `json:"counts,omitempty"`
	// MaxCount is the highest count that a request may bring, or 0.
	MaxCount int64 `json:"max_count,omitempty"`
	// Money is set if the counts are amounts.
	Money bool `json:"money,omitempty"`
	// TierBy and UnlimitedTiers are those of the policy.
	TierBy         string   `json:"tier_by,omitempty"`
	UnlimitedTiers []string `json:"unlimited_tiers,omitempty"`

	// Data directories of release 0.6 have only the fields above.

	// Paths is a hash of the policy's conditions on the path, if its key reads the path.
	Paths string `json:"paths,omitempty"`
	// Terms is like Counts, with a hash of what else decides whether a spent key is denied. It
	// leaves out the tiers in which nothing does.
	Terms map[string]string `json:"terms,omitempty"`
	// StartOver is that of the policy. A data directory does not store it.
	StartOver string `json:"start_over,omitempty"`
	// Removed is set in a [History] while the node has neither the counter nor one in its place.
	Removed bool `json:"removed,omitempty"`

	limit limiter.Limit
}

// noTier stands for the requests that get the policy's own limits.
const noTier = ""

// Counters returns the counters of set, including those of tiers and overrides.
func Counters(set *policy.Set) (all []Counter) {
	policies := set.Policies()
	for i := range policies {
		all = append(all, countersOf(&policies[i])...)
	}
	return all
}

func countersOf(p *policy.Policy) []Counter {
	list := counterList{policy: p, index: make(map[counterID]int)}
	list.addTier(noTier, nil)
	var unlimited []string
	for _, tier := range p.Tiers.Sets {
		if tier.Unlimited {
			unlimited = append(unlimited, tier.Name)
		} else {
			list.addTier(tier.Name, tier.Limits)
		}
	}
	for i := range p.Overrides {
		for _, l := range p.Overrides[i].Limits {
			list.add(l)
		}
	}

	paths := pathsOf(p)
	for i := range list.counters {
		c := &list.counters[i]
		c.UnlimitedTiers = unlimited
		c.MaxCount = countFrom(p, c.Name).Max
		c.Paths = paths
		c.StartOver = p.StartOver
	}
	return list.counters
}

// pathsOf returns the Paths of p's counters.
func pathsOf(p *policy.Policy) string {
	if !reads(isPath, p.Key...) {
		return ""
	}
	m := &p.Match
	patterns := slices.Concat([]string{m.Path}, m.Paths)
	patterns = slices.DeleteFunc(patterns, func(pattern string) bool { return pattern == "" })
	return Hash(fmt.Sprintf("%q %q %t", patterns, m.PathRegex, m.CaseSensitive))
}

// termsOf returns the element of Terms for l, which is a limit of p or replaces one.
func termsOf(p *policy.Policy, l *limiter.Limit) string {
	own := p.LimitNamed(l.Name)
	var terms struct {
		Soft          bool
		Unit, SpillTo string
		CountFrom     []string
	}
	terms.Soft = l.Soft
	terms.SpillTo = own.SpillTo
	if l.Unit != limiter.Requests {
		terms.Unit = policy.SpecOf(l).Unit // it selects the cost
	}
	if from := countFrom(p, own.Name).From; from != "" {
		for text := range strings.SplitSeq(from, "|") {
			terms.CountFrom = append(terms.CountFrom, policy.BareSource(text)) // functions do not apply to a count
		}
	}
	return Hash(terms)
}

// countFrom returns the count_from and max_count of the named limit, or the zero value.
func countFrom(p *policy.Policy, name string) policy.CountFrom {
	for _, from := range p.Counts {
		if len(p.Limits) == 1 || p.LimitNamed(from.Limit) == p.LimitNamed(name) {
			return from
		}
	}
	return policy.CountFrom{}
}

// counterList collects the counters of one policy.
type counterList struct {
	policy   *policy.Policy
	counters []Counter
	index    map[counterID]int
}

type counterID struct {
	tag     uint64
	durable bool
}

// addTier adds the limits that apply in a tier: its own, and those of the policy that it does not replace.
func (list *counterList) addTier(tier string, replacements []limiter.Limit) {
	p := list.policy
	for _, l := range p.Limits {
		replaces := func(r limiter.Limit) bool { return p.LimitNamed(r.Name).Name == l.Name }
		if i := slices.IndexFunc(replacements, replaces); i >= 0 {
			l = replacements[i]
		}
		c := list.add(l)
		if c.Counts == nil {
			c.Counts = make(map[string]int64)
			c.Terms = make(map[string]string)
		}
		c.Counts[tier] = l.Count
		if terms := termsOf(p, &l); terms != "" {
			c.Terms[tier] = terms
		}
	}
}

// add returns the counter of l, which is valid until the next call.
func (list *counterList) add(l limiter.Limit) *Counter {
	p := list.policy
	own := p.LimitNamed(l.Name)
	l.Name = own.Name
	l.Counter = own.Counter

	id := counterID{l.Tag(), l.Durable}
	i, known := list.index[id]
	if !known {
		i = len(list.counters)
		list.index[id] = i
		list.counters = append(list.counters, Counter{
			Policy: p.Name, Key: p.Key, Name: l.Name, Counter: cmp.Or(l.Counter, l.Name), Tag: id.tag,
			Kind: kindOf(&l), Period: l.Period, Durable: l.Durable, Protected: p.Protect && l.Durable,
			Money: l.Unit == limiter.Money, TierBy: p.Tiers.By, limit: l,
		})
	}
	return &list.counters[i]
}

// kindOf returns the Kind of a Counter.
func kindOf(l *limiter.Limit) string {
	spec := policy.SpecOf(l)
	switch {
	case l.Algorithm == limiter.Concurrency:
		return fmt.Sprintf("algorithm %v", l.Algorithm)
	case l.Unit == limiter.Money:
		return fmt.Sprintf("algorithm %v, period %s, unit %s", l.Algorithm, spec.Period, spec.Unit)
	}
	return fmt.Sprintf("algorithm %v, period %s", l.Algorithm, spec.Period)
}

// lifetime is the period of a quota that never starts again.
const lifetime = "lifetime"

// periodText returns the period in c.Kind, or "". That of a calendar is a word, and any other a duration.
func (c *Counter) periodText() string {
	_, rest, _ := strings.Cut(c.Kind, ", period ")
	period, _, _ := strings.Cut(rest, ",")
	return period
}

// requirements returns the settings, besides its name, that a limit needs to have the counts of c.
func (c *Counter) requirements() string {
	is := func(a limiter.Algorithm) bool { return strings.HasPrefix(c.Kind, fmt.Sprintf("algorithm %v,", a)) }
	hasWindows := is(limiter.Quota) || is(limiter.FixedWindow)
	switch period := c.periodText(); {
	case !hasWindows || period == lifetime:
		return c.Kind
	case strings.ContainsAny(period, "0123456789"):
		return c.Kind + ", align first or epoch"
	}
	return c.Kind + ", align calendar"
}

// IsDurableQuota reports whether c is that of a durable quota. c must come from [Counters].
func (c *Counter) IsDurableQuota() bool { return c.Durable && c.limit.Algorithm == limiter.Quota }

// Unnamed returns the counter that c's limit had if it had no name. c must come from [Counters].
func (c *Counter) Unnamed() Counter {
	l := c.limit
	l.Counter = c.Policy
	return Counter{Policy: c.Policy, Key: c.Key, Name: c.Policy, Counter: c.Policy, Tag: l.Tag(), Kind: c.Kind, Period: c.Period, Durable: true}
}

// policyCounters are the counters of one policy. There are none if the policy does not exist.
type policyCounters []Counter

func byPolicy(all []Counter) map[string]policyCounters {
	grouped := make(map[string]policyCounters)
	for _, c := range all {
		grouped[c.Policy] = append(grouped[c.Policy], c)
	}
	return grouped
}

// hasTag reports whether any limit uses the counts with that tag.
func (p policyCounters) hasTag(tag uint64) bool {
	return slices.ContainsFunc(p, func(c Counter) bool { return c.Tag == tag })
}

// inTier returns the counter with that tag if the tier uses it, or else nil.
func (p policyCounters) inTier(tier string, tag uint64) *Counter {
	for i := range p {
		if _, uses := p[i].Counts[tier]; uses && p[i].Tag == tag {
			return &p[i]
		}
	}
	return nil
}

// tierFor returns the tier that applies in p to the requests that had the given tier of old.
func (p policyCounters) tierFor(old *Counter, tier string) string {
	if len(p) == 0 {
		return noTier
	}
	pairs, sameSources := tierPairs(old, p)
	if !sameSources {
		return noTier
	}
	keepsCase := func(e sourceEdit) bool { return !e.now.lower }
	if respellingOf(pairs).added.lower && !slices.ContainsFunc(pairs, keepsCase) {
		tier = strings.ToLower(tier) // no request can select a tier named Pro any more
	}
	for i := range p {
		if _, uses := p[i].Counts[tier]; uses || slices.Contains(p[i].UnlimitedTiers, tier) {
			return tier
		}
	}
	return noTier // as for any unknown tier
}
