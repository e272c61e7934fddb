package envoy

import (
	"encoding/binary"
	"math"
	"slices"

	common "github.com/envoyproxy/go-control-plane/envoy/extensions/common/ratelimit/v3"
	rls "github.com/envoyproxy/go-control-plane/envoy/service/ratelimit/v3"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/murmurate/murmurate/internal/node/decide"
	"github.com/murmurate/murmurate/server/envoy/rules"
)

// The key namespaces of plain counters and of limits. All nodes of a cluster must agree on them,
// also across versions.
var (
	counterNamespace = decide.NamespaceOf("envoy")
	limiterNamespace = decide.NamespaceOf("envoy-limit")
)

// These stand in for a configured rule. They have no name, modes or metadata.
var (
	noRule       = &rules.Rule{}
	overrideRule = &rules.Rule{Label: "override"}
)

// match fills c.descriptors.
func (c *call) match() error {
	var replaced map[string]bool
	c.descriptors = slices.Grow(c.descriptors, len(c.request.GetDescriptors()))
	for i, wire := range c.request.GetDescriptors() {
		c.descriptors = append(c.descriptors, descriptor{rule: noRule})
		d := &c.descriptors[i]
		switch {
		case c.domain.rules == nil:
		case wire.GetLimit() != nil:
			if problem := c.override(d, wire); problem != "" {
				return status.Errorf(codes.InvalidArgument, "descriptors[%d].limit: %s", i, problem)
			}
		default:
			c.lookUp(d, wire)
		}
		for _, name := range d.rule.Replaces {
			if replaced == nil {
				replaced = make(map[string]bool)
			}
			replaced[name] = true
		}
	}
	for i := range c.descriptors {
		if d := &c.descriptors[i]; d.counted() && replaced[d.rule.Name] {
			*d = descriptor{rule: noRule}
		}
	}
	return nil
}

// lookUp gives d the limit of its rule, if it has one.
func (c *call) lookUp(d *descriptor, wire *common.RateLimitDescriptor) {
	var rule *rules.Rule
	rule, c.text = rules.Match(c.domain.rules, wire.GetEntries(), c.text[:0])
	switch {
	case rule == nil:
	case rule.Unlimited:
		d.treatment = unlimited
		d.rule = rule
	default:
		d.rule = rule
		d.group = rule.Group
		d.amount = rule.RequestsPerUnit
		d.window = c.settings.window(rule.Unit, rule.Units())
		c.prepare(d, wire)
	}
}

// override gives d the limit that came with it, or returns what is wrong with that.
func (c *call) override(d *descriptor, wire *common.RateLimitDescriptor) (problem string) {
	limit := wire.GetLimit()
	units := uint32(1)
	if m := limit.GetUnitMultiplier(); m != nil {
		units = m.GetValue()
	}
	// The two enumerations of units have the same numbers.
	switch unit, known := unitOf(rls.RateLimitResponse_RateLimit_Unit(limit.GetUnit())); {
	case !known:
		return "unknown unit: set unit to SECOND, MINUTE, HOUR, DAY, MONTH or YEAR"
	case units == 0:
		return "unit_multiplier is 0: set it to 1 or more, or leave it out"
	case units > unit.MaxMultiplier():
		return "the window is longer than 366 days: lower unit_multiplier"
	default:
		d.rule = overrideRule
		d.group = c.domain.rules.OverrideGroup()
		d.amount = limit.GetRequestsPerUnit()
		d.window = c.settings.window(unit, units)
	}
	c.text = rules.AppendKey(c.domain.rules, wire.GetEntries(), c.text[:0])
	c.prepare(d, wire)
	return ""
}

// prepare sets the treatment, key and cost of a descriptor with a limit. c.text has the name of
// its counter.
func (c *call) prepare(d *descriptor, wire *common.RateLimitDescriptor) {
	namespace := counterNamespace
	d.treatment = byCounter
	if d.rule.Limit != nil || c.settings.AllOrNothing {
		d.treatment = byLimiter
		namespace = limiterNamespace
	}
	c.text = binary.AppendUvarint(c.text, d.window.id())
	d.key = c.engine.Key(namespace, string(c.text))

	d.cost = int64(max(c.request.GetHitsAddend(), 1))
	d.refund = wire.GetIsNegativeHits()
	if own := wire.GetHitsAddend(); own != nil {
		d.cost = int64(min(own.GetValue(), math.MaxInt64))
	}
}
