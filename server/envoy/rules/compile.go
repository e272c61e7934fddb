package rules

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/murmurate/murmurate/limiter"
)

// MaxLabel is the greatest length of a label, in bytes.
const MaxLabel = 200

const (
	// maxDepth is how deep descriptors may be nested.
	maxDepth = 100
	// maxDescriptors bounds a Set.
	maxDescriptors = 1_000_000
)

// New checks configs and compiles them. Any error refuses them all.
func New(configs []Config, o Options) (*Set, error) {
	c := newCompiler(o)
	for i := range configs {
		c.add(&configs[i])
	}
	return c.finish()
}

// compiler builds a Set from one config after another.
type compiler struct {
	Options
	domains          map[string]*Domain
	descriptors      int
	errors, warnings problems
	isFull           bool // the memory has no room for more

	// source and domain belong to the config being added.
	source string
	domain *Domain
}

func newCompiler(o Options) *compiler {
	return &compiler{Options: o, domains: make(map[string]*Domain)}
}

func (c *compiler) finish() (*Set, error) {
	if err := c.errors.err(); err != nil {
		return nil, err
	}
	return &Set{domains: c.domains, warnings: c.warnings}, nil
}

// stopped reports whether more input would only cost time.
func (c *compiler) stopped() bool {
	return c.descriptors > maxDescriptors || len(c.errors) == maxProblems || c.isFull
}

// hasRoom reports whether n more bytes fit in the memory. If not, it reports the error.
func (c *compiler) hasRoom(line int, n int64) bool {
	if !c.isFull && !c.Room.Has(n) {
		c.isFull = true
		c.errorf(line, "%s", c.Room.Refusal())
	}
	return !c.isFull
}

func (c *compiler) errorf(line int, format string, args ...any) {
	c.errors.addf(c.source, line, format, args...)
}

func (c *compiler) add(config *Config) {
	c.warnings.add(config.Warnings...)
	c.source = config.Source
	c.domain = c.domains[config.Domain]
	switch {
	case config.Domain == "":
		c.errorf(config.Line, "config file cannot have empty domain: set domain to the name that Envoy sends")
		return
	case c.domain == nil:
		c.domain = &Domain{name: config.Domain, label: printable(config.Domain, MaxLabel), source: config.Source}
		c.domain.root.group = limiter.Group(config.Domain)
		c.domains[config.Domain] = c.domain
	case !c.MergeDomains:
		c.errorf(config.Line, "duplicate domain '%s' in config file: %s has it too; rename one, or set grpc.merge_domains",
			config.Domain, c.domain.source)
		c.domain = &Domain{name: config.Domain} // to find this file's other errors
	}
	c.addChildren(&c.domain.root, "", config.Descriptors, 1)
}

// addChildren adds descriptors to parent, whose label and a dot are in prefix.
func (c *compiler) addChildren(parent *node, prefix string, descriptors []Descriptor, depth int) {
	if parent.children == nil && len(descriptors) > 0 {
		if !c.hasRoom(descriptors[0].Line, int64(len(descriptors))*entryBytes) {
			return
		}
		parent.children = make(map[string]*node, len(descriptors))
	}
	for i := 0; i < len(descriptors) && !c.stopped(); i++ {
		d := &descriptors[i]
		c.descriptors++
		composite := d.Key
		shown := d.Key
		if d.Value != "" {
			composite = d.Key + "_" + d.Value
			shown = d.Key + "_" + c.valueOf(d)
		}
		label := printable(prefix+shown, MaxLabel)
		switch {
		case c.descriptors > maxDescriptors:
			c.errorf(d.Line, "there are more than %d descriptors in all: use a key without a value for what they have in common", maxDescriptors)
			return
		case !c.hasRoom(d.Line, 0):
			return
		case depth > maxDepth:
			c.errorf(d.Line, "descriptors are nested more than %d levels deep: use fewer levels", maxDepth)
			return
		case d.Key == "":
			c.errorf(d.Line, "descriptor has empty key: set key to the descriptor key that Envoy sends")
			continue
		case parent.children[composite] != nil:
			c.errorf(d.Line, "duplicate descriptor composite key '%s.%s': combine the two descriptors, or change a key or value",
				c.domain.name, label)
			continue
		}
		n := &node{order: c.descriptors, group: childGroup(parent.group, composite)}
		parent.children[composite] = n
		if strings.Contains(composite, "*") {
			if parent.wildcards == nil {
				parent.wildcards = new(wildcards)
			}
			parent.wildcards.add(composite, n)
		} else if d.ShareThreshold {
			c.errorf(d.Line, "share_threshold can only be used with wildcard values (containing '*'), but found key '%s': "+
				"add a *, or remove share_threshold", label)
		}
		if d.ShareThreshold {
			n.shared = cmp.Or(d.Value, d.Key)
		}
		if d.RateLimit != nil {
			n.rule = c.rule(d, label)
			n.rule.Group = n.group
			c.domain.rules = append(c.domain.rules, n.rule)
		}
		c.addChildren(n, label+".", d.Descriptors, depth+1)
	}
}

// valueOf returns the value of d as labels and problems may have it.
func (c *compiler) valueOf(d *Descriptor) string {
	if hasCredentials(d.Key) {
		return hidden
	}
	return c.show(d.Value)
}

// childGroup returns the group of a descriptor. Its label would not do, because that can hide the
// values that tell two rules apart.
func childGroup(parent uint32, composite string) uint32 {
	return limiter.Group(strconv.FormatUint(uint64(parent), 10) + "." + composite)
}

func (c *compiler) rule(d *Descriptor, label string) *Rule {
	l := d.RateLimit
	unit, valid := ParseUnit(l.Unit)
	r := &Rule{
		RequestsPerUnit: l.RequestsPerUnit, Unit: unit, UnitMultiplier: l.UnitMultiplier, Unlimited: l.Unlimited,
		Name: l.Name, Replaces: l.Replaces, Shadow: d.ShadowMode, Quota: d.QuotaMode, Metadata: d.Metadata, Label: label,
	}
	// Rules that differ only in a hidden value have the same path, so a name tells them apart.
	hidesValue := c.HideValues || strings.Contains(label, hidden)
	if hidesValue && l.Name != "" {
		r.Label = printable(l.Name, MaxLabel)
	}
	switch line := cmp.Or(l.UnitLine, l.Line); {
	case l.Unlimited && valid:
		c.errorf(line, "should not specify rate limit unit when unlimited: remove unit or unlimited from '%s'", label)
	case !l.Unlimited && !valid:
		c.errorf(line, "invalid rate limit unit '%s' in '%s': set unit to second, minute, hour, day, week, month or year", l.Unit, label)
	case l.Unlimited && l.UnitMultiplier != 0:
		c.errorf(line, "an unlimited rule has no window: remove unit_multiplier or unlimited from '%s'", label)
	case valid && l.UnitMultiplier > unit.MaxMultiplier():
		c.errorf(line, "the window of '%s' is longer than 366 days: lower unit_multiplier to at most %d", label, unit.MaxMultiplier())
	case l.Algorithm != "" || l.Burst != 0:
		r.Limit = c.limit(l, unit.Duration()*time.Duration(r.Units()))
	}
	switch {
	case slices.Contains(l.Replaces, ""):
		c.errorf(l.Line, "should not have an empty replaces entry: give each entry in '%s' the name of a rule", label)
	case slices.Contains(l.Replaces, l.Name):
		c.errorf(l.Line, "replaces should not contain name of same descriptor: remove '%s' from it", l.Name)
	}
	return r
}

// isAllowed reports whether a rule may name the algorithm. The error below and
// docs/reference/envoy.md#algorithms list these.
func isAllowed(a limiter.Algorithm) bool {
	switch a {
	case limiter.TokenBucket, limiter.SlidingWindow, limiter.SlidingLog, limiter.FixedWindow:
		return true
	case limiter.LeakyBucket, limiter.Concurrency: // Envoy's protocol can neither delay a request nor report its end
	case limiter.Quota: // it would count as a fixed window does
	}
	return false
}

// limit returns the limit of a block that uses algorithm or burst.
func (c *compiler) limit(l *RateLimit, window time.Duration) *limiter.Limit {
	algorithm, _ := limiter.ParseAlgorithm(strings.ToLower(l.Algorithm))
	limit := &limiter.Limit{Algorithm: algorithm, Count: int64(l.RequestsPerUnit), Period: window, Burst: int64(l.Burst)}
	switch {
	case l.Unlimited:
		c.errorf(l.Line, "an unlimited rule counts nothing: remove algorithm and burst, or unlimited")
	case algorithm == limiter.LeakyBucket:
		c.errorf(l.Line, "leaky_bucket delays requests, which Envoy cannot do: use token_bucket, with burst: 1 for even spacing")
	case l.Algorithm != "" && !isAllowed(algorithm):
		c.errorf(l.Line, "invalid algorithm '%s': use token_bucket, sliding_window, sliding_log or fixed_window", l.Algorithm)
	case l.Burst != 0 && algorithm != limiter.TokenBucket:
		c.errorf(l.Line, "only a token bucket has a burst: set algorithm: token_bucket, or remove burst")
	default:
		if err := limit.Validate(); err != nil {
			c.errorf(l.Line, "%v: change requests_per_unit, unit or algorithm", err)
		}
	}
	return limit
}
