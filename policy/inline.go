package policy

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/murmurate/murmurate/limiter"
)

// InlinePrefix and the name of an isolated inline limit together name that limit wherever a policy is peeked
// at, reset or overridden. A check cannot give such a name, and no configured policy can have one.
const InlinePrefix = InlineName + ":"

// Inline is a policy that checks declare by bringing an isolated limit, as one-line limits do.
type Inline struct {
	// Name begins with InlinePrefix.
	Name string
	// Limits have different periods.
	Limits []limiter.Limit
	// Occasional has the limits that some checks bring and others do not, as when the rate depends on the user.
	// Each has the period of one of Limits. If there are any, a peek has no verdict.
	Occasional []limiter.Limit
	// KeySource is what its keys are built from besides the client's address, such as "header:x-api-key".
	// It may be empty.
	KeySource string
}

// Silence says for how long an inline policy has had no check in the whole cluster.
type Silence struct {
	// Policy begins with InlinePrefix.
	Policy string
	// For is a time in which it has had none. The last check may be older: a member knows nothing of the time
	// before it started.
	For time.Duration
	// Abandoned is set if that is so long that a deploy may have renamed or removed the limit.
	Abandoned bool
	// Successor is an inline policy that seems to have taken the place of an abandoned one. It may be empty.
	Successor string
}

// Set returns a set of only this policy, for looking up its counters and overrides. Each limit is named after
// its period, such as "minute" or "per-15m". The error is an [InputError].
func (p *Inline) Set() (*Set, error) {
	name, _ := strings.CutPrefix(p.Name, InlinePrefix)
	if name == p.Name || !ValidName(name) {
		detail := fmt.Sprintf("the name after %q %s, got %q; murmurate why KEY shows the names in use", InlinePrefix, NameRule, clip(name))
		return nil, &InputError{Field: "policy", Detail: detail, Unknown: true}
	}
	limits := p.Limits
	if len(limits) == 0 { // a block or an exemption needs none
		limits = []limiter.Limit{{Algorithm: limiter.SlidingLog, Count: 1, Period: time.Minute}}
	}
	if err := checkInlineLimits(limits); err != nil {
		return nil, err
	}

	r := inlineRules(name, limits)
	if len(p.Occasional) > 0 {
		r.addOccasional(p.Occasional)
	}
	if p.KeySource != "" {
		var errs []*InputError
		entries := []string{p.KeySource + "|" + string(KeyIP)}
		if key := parseKey(entries, nil, collectErrors(&errs)); len(errs) == 0 { // or a caller's key only looked like a source
			r.key = key
			r.policy().Key = entries
		}
	}
	s := &Set{policies: []Policy{*r.policy()}, rules: []*rules{r}, byName: map[string]*rules{p.Name: r}}
	s.index = newIndex(s.rules)
	return s, nil
}

// inlineRules compiles valid inline limits. Their counters do not depend on each other, so adding a second
// rate keeps the usage of the first.
func inlineRules(name string, limits []limiter.Limit) *rules {
	limits = slices.Clone(limits)
	for i := range limits {
		limits[i].Name = periodLabel(limits[i].Period)
		limits[i].Counter = inlineCounter(name, &limits[i])
	}
	r := &rules{inline: InlinePrefix + name, money: slices.ContainsFunc(limits, isMoney)}
	r.match = new(Match).compile(false, collectErrors(new([]*InputError)))
	r.plans = []*Plan{r.newPlan(&Policy{Name: name}, limits)}
	return r
}

// addOccasional records the limits that only some checks bring. They become a tier that no request can select,
// so that lookups and resets find their counters.
func (r *rules) addOccasional(limits []limiter.Limit) {
	p := r.policy()
	var tier TierSet
	for _, l := range limits {
		own := p.LimitNamed(periodLabel(l.Period))
		if own == nil || checkInlineLimit(&l) != nil {
			continue
		}
		l.Name = own.Name
		l.Counter = inlineCounter(p.Name, &l)
		tier.Limits = append(tier.Limits, l)
	}
	p.Tiers.Sets = []TierSet{tier}
}

// markInline completes a new plan of inline limits.
func (p *Plan) markInline() {
	for i := range p.charge {
		p.charge[i].Origin = limiter.OriginInline
	}
	if len(p.names) == 1 {
		p.names[0] = p.policy.Name
	}
}

// periodLabel returns the name of an inline policy's limit. Stored overrides have it, so it must not change.
func periodLabel(period time.Duration) string {
	for _, unit := range [...]struct {
		length time.Duration
		name   string
	}{{day, "day"}, {time.Hour, "hour"}, {time.Minute, "minute"}, {time.Second, "second"}} {
		if period == unit.length {
			return unit.name
		}
		if period%unit.length == 0 {
			return fmt.Sprintf("per-%d%c", period/unit.length, unit.name[0])
		}
	}
	return "per-" + period.String()
}

// checkInlineLimits returns an InputError unless callers may declare the limits together.
func checkInlineLimits(limits []limiter.Limit) error {
	if len(limits) > MaxInlineLimits {
		return &InputError{Field: "limit", Detail: fmt.Sprintf("a check can bring at most %d limits, got %d", MaxInlineLimits, len(limits))}
	}
	for i := range limits {
		l := &limits[i]
		if err := checkInlineLimit(l); err != nil {
			return err
		}
		if slices.ContainsFunc(limits[:i], func(other limiter.Limit) bool { return other.Period == l.Period }) {
			return &InputError{Field: "limit.period", Detail: fmt.Sprintf("two limits have the period %v: keep one of them", l.Period)}
		}
	}
	return nil
}

func checkInlineLimit(l *limiter.Limit) error {
	if errs := limitErrors(l); errs != nil {
		field, detail, _ := strings.Cut(errs[0].Error(), ": ")
		return &InputError{Field: "limit." + field, Detail: detail}
	}
	if l.Durable {
		return &InputError{Field: "limit.durable", Detail: "only the limits of policies can be durable: whoever may check could fill the disk"}
	}
	if l.SpillTo != "" {
		return &InputError{Field: "limit.spill_to", Detail: "only the limits of policies can spill: configure both limits in one policy"}
	}
	if l.Counter != "" {
		return &InputError{Field: "limit.counter", Detail: "only the limits of policies can have one: use it as the name"}
	}
	if l.Calendar == limiter.Lifetime {
		return &InputError{Field: "limit.period", Detail: "only the limits of policies can last a lifetime: whoever may check could fill the table for good"}
	}
	if l.NotifyAt[0] != 0 {
		return &InputError{Field: "limit.notify_at", Detail: "only the limits of policies can have thresholds: whoever may check could send events in a policy's name"}
	}
	return nil
}
