package policy

import (
	"cmp"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/murmurate/murmurate/internal/base/ipnet"
	"github.com/murmurate/murmurate/limiter"
)

// Override gives a key, a key prefix or a network other limits, makes it unlimited, or
// blocks it. It takes precedence over tiers. An exact key wins over a prefix, and a
// prefix over a network. Among prefixes or networks, the longest wins.
type Override struct {
	// Key is a whole key, as a check gives it or as the policy builds it
	// ("header:x-api-key=secret"). If the policy's key has one entry, the bare value
	// ("secret") is enough and refers to the entry's first source. If the entry has the source ip,
	// a bare address means the key of that single address (ip=203.0.113.9/32).
	Key string
	// KeyPrefix is the beginning of a key, in the same forms. Exactly one of
	// Key, KeyPrefix and CIDR is set.
	KeyPrefix string
	// Limits change the limits of the same name in the request's tier, or else in the policy.
	// Each gives the rate, the algorithm and the alignment. A field that is zero, such as Soft or
	// Zone, keeps the value of the limit beneath; see Explicit. A zero Burst does so only if the
	// rate is no lower and the capacity would otherwise shrink. An override has either limits,
	// which are Limits and Changes, or is Unlimited, or is Blocked.
	Limits []limiter.Limit
	// Changes raise other limits, or set only their burst. Only a run-time override can have them.
	Changes []LimitChange
	// Unlimited admits without counting.
	Unlimited bool
	// Blocked denies every request.
	Blocked bool
	// CIDR is a network, such as 10.0.0.0/8. The override is for every request
	// whose client's address is in it, whatever its key.
	CIDR string
	// Layer puts a run-time override on top of those that would otherwise apply,
	// instead of replacing them. The layer's limits win, and the other limits or a block
	// beneath it remain. A layer that is Unlimited or Blocked wins over everything.
	//
	// It is implied by an expiry and by Changes, and is an error without either.
	Layer bool
	// Replace makes a run-time override replace the earlier ones although it expires or has Changes.
	Replace bool
	// ID makes a raise safe to repeat. Raises add up, but one with the ID of an earlier raise of the key
	// replaces that. It has at most [MaxIDBytes], is not kept, and is ignored unless Changes add to a count.
	ID string
	// Note says why the override exists: one line of at most 200 characters.
	Note string
	// Explicit lists, by the Name of one of Limits, the settings that it changes although they
	// are zero. Settings are spelled as in a file: {"month": {"soft"}} means soft: false.
	Explicit map[string][]string
	// Inherited lists, in the same form, the settings that a limit does not change although it
	// has values for them. [Override.AddLimit] sets it for those that were copied from the policy's
	// limit. It is empty in a [RuntimeOverride], so that a caller can edit that and set it again.
	Inherited map[string][]string
}

// IsLayer reports whether o becomes a layer if it is set at run time with the given expiry, or 0 for none.
func (o *Override) IsLayer(expiresIn time.Duration) bool {
	return !o.Replace && (o.Layer || expiresIn != 0 || len(o.Changes) > 0)
}

// noOverride is the effect on a key that has no override. It is only read.
var noOverride Override

// maxNoteLength bounds Override.Note, in characters.
const maxNoteLength = 200

// configuredOverride is an Override from the configuration, compiled on first use.
type configuredOverride struct {
	*Override
	path     string // path in the policy, such as "overrides[2]"
	once     sync.Once
	compiled *CompiledOverride // set by once
}

// compile returns the compiled form of o. It is built on first use, because plans are
// large and a policy may have many overrides that no request reaches.
func (o *configuredOverride) compile(r *rules) *CompiledOverride {
	o.once.Do(func() {
		o.compiled = &CompiledOverride{effect: *o.Override, rules: r, rule: o.path}
		if len(o.Limits) > 0 {
			o.compiled.plans = r.plansWith(o.limitsOver)
		}
	})
	return o.compiled
}

// overrideTable indexes a policy's configured overrides by key, prefix and network.
type overrideTable struct {
	exact    map[string]*configuredOverride
	prefixes map[string]*configuredOverride
	lengths  []int // of the prefixes, the longest first
	networks ipnet.Table
	// ofNetwork holds the override of each of networks.
	ofNetwork []*configuredOverride
}

// compileOverrides validates and indexes p's overrides. The tiers must be compiled first.
func (r *rules) compileOverrides(p *Policy, report reportFunc) {
	t := &r.overrides
	t.exact = make(map[string]*configuredOverride, 2*len(p.Overrides))
	t.prefixes = make(map[string]*configuredOverride)
	byNetwork := make(map[netip.Prefix]*configuredOverride)
	// Equivalent spellings are entered last, because a file may list several of them.
	var equivalents []func()
	for i := range p.Overrides {
		o := &configuredOverride{Override: &p.Overrides[i], path: indexed("overrides", i)}
		o.validate(p, report.under(o.path))
		if o.Layer {
			report(o.path+".layer", "is for overrides that are set at run time: leave it out")
		}
		if len(o.Changes) > 0 {
			report(o.path+".changes", "are for overrides that are set at run time: give whole limits")
		}
		switch {
		case looksLikeFingerprint(o.Key):
			report(o.path+".key", "must be the key itself, not a fingerprint: only murmurate override set accepts fingerprints; "+
				"if the key really begins this way, write its full form, such as header:x-api-key=%sVALUE", fingerprintPrefix)
		case isFingerprint(o.KeyPrefix):
			report(o.path+".key_prefix", "must be a prefix of the keys themselves, not a fingerprint")
		}
		if len(o.Limits) > 0 {
			checkCostFits(p.Cost.Default, o.Limits, p.Name, "cost.default", func(field, format string, args ...any) {
				report(field, format+" in %s", append(args, o.path)...)
			})
		}
		if o.CIDR != "" {
			o.enterNetwork(byNetwork, report)
			continue
		}
		table := t.exact
		written := o.Key
		field := "key"
		if o.KeyPrefix != "" {
			table = t.prefixes
			written = o.KeyPrefix
			field = "key_prefix"
		}
		spellings := r.key.spellings(written, o.Key != "")
		for _, key := range r.equivalentKeys(written, o.Key != "")[len(spellings):] {
			equivalents = append(equivalents, func() { table[key] = cmp.Or(table[key], o) })
		}
		for _, key := range spellings {
			if o.KeyPrefix != "" && len(key) > keptPrefixBytes {
				report(o.path+"."+field, "must be at most %d bytes in its full form, because longer keys are shortened", keptPrefixBytes)
				break
			}
			if other := table[key]; other != nil {
				report(o.path+"."+field, "duplicates %s", other.path) // keys stay out of logs
				break
			}
			table[key] = o
		}
	}
	for _, enter := range equivalents {
		enter()
	}
	for prefix := range t.prefixes {
		t.lengths = append(t.lengths, len(prefix))
	}
	slices.SortFunc(t.lengths, func(a, b int) int { return cmp.Compare(b, a) })
	t.lengths = slices.Compact(t.lengths)

	networks := make([]netip.Prefix, 0, len(byNetwork))
	for network, o := range byNetwork {
		networks = append(networks, network)
		t.ofNetwork = append(t.ofNetwork, o)
	}
	t.networks = ipnet.NewTable(networks)
}

// enterNetwork validates o.CIDR, and enters o under it.
func (o *configuredOverride) enterNetwork(byNetwork map[netip.Prefix]*configuredOverride, report reportFunc) {
	switch network, err := parseNetwork(o.CIDR); {
	case err != nil:
		report(o.path+".cidr", "%v", err)
	case byNetwork[network] != nil:
		report(o.path+".cidr", "duplicates %s", byNetwork[network].path)
	default:
		byNetwork[network] = o
	}
}

// plansWith returns a copy of each plan of r, with its limits replaced by the result of calling
// instead on the plan's policy.
func (r *rules) plansWith(instead func(of *Policy) []limiter.Limit) []*Plan {
	p := r.policy()
	plans := make([]*Plan, len(r.plans))
	for i, plan := range r.plans {
		plans[i] = r.newPlan(p, instead(plan.policy))
	}
	return plans
}

// validate reports the errors in o as an override of p.
func (o *Override) validate(p *Policy, report reportFunc) {
	switch {
	case o.Key != "" && o.KeyPrefix != "":
		report("", "give either key or key_prefix, not both")
	case o.CIDR != "" && o.Key+o.KeyPrefix != "":
		report("", "give either cidr or a key, not both")
	case o.Key == "" && o.KeyPrefix == "" && o.CIDR == "":
		report("", "needs a key, a key_prefix or a cidr")
	}
	effects := 0
	for _, given := range []bool{o.SetsLimits(), o.Unlimited, o.Blocked} {
		if given {
			effects++
		}
	}
	switch {
	case effects == 0:
		report("", "needs limits, or unlimited: true, or blocked: true")
	case effects > 1:
		report("", "give one of limits, unlimited: true and blocked: true, not several")
	}
	validateReplacements(o.Limits, p, report)
	validateSettings("explicit", o.Explicit, report)
	validateSettings("inherited", o.Inherited, report)
	switch length := utf8.RuneCountInString(o.Note); {
	case length > maxNoteLength:
		report("note", "must be at most %d characters, got %d", maxNoteLength, length)
	case !utf8.ValidString(o.Note):
		report("note", "must be valid UTF-8")
	case strings.ContainsFunc(o.Note, func(r rune) bool { return unicode.In(r, unicode.Cc, unicode.Zl, unicode.Zp, unicode.Bidi_Control) }):
		report("note", "must be one line of plain text, without control characters")
	}
}

// CheckOverride validates a run-time override for the named policy. The error joins an
// [*InputError] for each problem.
func (s *Set) CheckOverride(policyName string, o *Override) error {
	r, ok := s.byName[policyName]
	if !ok {
		return s.unknownPolicyError(policyName)
	}
	var errs []*InputError
	report := collectErrors(&errs).under("override")
	p := r.policy()
	o.validate(p, report)
	r.validateChanges(o, report)
	for _, invalid := range InputErrors(checkID(o.ID)) {
		report("id", "%s", invalid.Detail)
	}
	if o.Layer && o.Replace {
		report("layer", "cannot be combined with Replace: set one of them")
	}
	for i := range o.Limits {
		l := &o.Limits[i]
		switch own := p.LimitNamed(l.Name); {
		case own == nil || own.Durable:
		case l.Durable:
			report(indexed("limits", i)+".durable", "only a policy says which counters are kept on disk, and this one's limit is not durable: leave it out")
		case l.Algorithm == limiter.Quota && own.Algorithm != limiter.Quota:
			report(indexed("limits", i)+".algorithm", "this quota would not be kept on disk, because the limit that it replaces is not: "+
				"use fixed_window if a crash may reset it, or configure the override in the policy")
		}
	}
	checkCostFits(p.Cost.Default, o.Limits, p.Name, "limits", func(field, format string, args ...any) {
		report(field, "the policy's cost.default of "+format, args...)
	})
	if o.KeyPrefix != "" {
		report("key_prefix", "only the configuration has overrides for prefixes: give the whole key")
	}
	return joinErrors(errs)
}

// OverrideKeys returns the keys that an override for key applies to: key itself, and the
// forms in which the policy builds it.
func (s *Set) OverrideKeys(policyName, key string) ([]string, error) {
	r, ok := s.byName[policyName]
	if !ok {
		return nil, s.unknownPolicyError(policyName)
	}
	keys := r.equivalentKeys(key, true)
	// An application's own key, such as "ip:203.0.113.9", is counted with a prefix. With "=" in it, key
	// may be meant as a joined key, whose override must not reach a user who has chosen that name.
	takesOwnKeys := r.inline != "" || len(r.key) == 0
	if takesOwnKeys && isJoinedKey(key) && !strings.Contains(key, "=") {
		keys = append(keys, PlainKey(key))
	}
	return keys, nil
}

// LookupKeys returns the keys under which the policy may have counted the client that a
// user calls key: key itself, followed by the valid keys that the policy builds from the
// same value. For a fingerprint it returns only the fingerprint.
func (s *Set) LookupKeys(policyName, key string) ([]string, error) {
	meant, err := s.OverrideKeys(policyName, key)
	if err != nil {
		return nil, err
	}
	keys := []string{key}
	if isFingerprint(key) {
		return keys, nil
	}
	for _, other := range meant {
		if other != key && CheckKey(other) == nil {
			keys = append(keys, other)
		}
	}
	return keys, nil
}
