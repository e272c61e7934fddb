package policy

import (
	"slices"

	"github.com/murmurate/murmurate/limiter"
)

// Warning describes a setting that is valid but probably a mistake.
type Warning struct {
	// Field is the path of the field in its policy, such as "limits[1]".
	Field string
	// Detail says what happens and what to change.
	Detail string
}

// Warnings returns the probable mistakes in p, which must be valid. They include
// conditions that may never match, keys that use only the address or repeat a part, overrides
// for keys that are never built, exemptions of everything, a global cooldown, token
// limits without a cost, very small sliding windows, and limits that a stricter one makes
// redundant. bits gives the prefix lengths of address keys.
func (p *Policy) Warnings(bits AddressBits) []Warning {
	var warnings []Warning
	own := *p
	own.Overrides = nil // may be many, and their warnings do not need them compiled
	r := compile(&own, ignoreReport)
	warnings = append(warnings, p.conditionWarnings()...)
	// On a single endpoint, such as a login, the address is often the only safe key.
	oneEndpoint := !r.match.path.MatchesAll() && r.match.path.IsLiteral()
	if p.keyedByAddressOnly() && !oneEndpoint {
		warnings = append(warnings, Warning{"key", "identifies clients by address alone, so clients behind one address share the limit, " +
			"as in offices and mobile networks; allow for that in the rate, or use an identity that is verified before the check (a client can forge any other)"})
	}
	warnings = append(warnings, r.key.redundancyWarnings()...)
	for i := range p.Overrides {
		if w := r.overrideKeyWarning(&p.Overrides[i], bits); w != "" {
			warnings = append(warnings, Warning{indexed("overrides", i), w})
		}
	}
	for i := range r.exempt {
		if w := r.exempt[i].tooBroadWarning(r.match); w != "" {
			warnings = append(warnings, Warning{indexed("exempt", i), w})
		}
	}
	if p.hasGlobalCooldown() {
		warnings = append(warnings, Warning{"cooldown", "blocks every client after one denial, because the key is global: " +
			"remove it, or use a per-client key"})
	}
	warnings = slices.Concat(warnings, p.costWarnings(), r.missingCostWarnings(), p.smallWindowWarnings(),
		p.unitWarnings(), r.priceWarnings(), r.coversWarnings(), p.keepUsageWarnings())
	warnings = append(warnings, p.redundantLimitWarnings(p.Limits, "limits", nil)...)
	for i := range p.Tiers.Sets {
		set := &p.Tiers.Sets[i]
		warnings = append(warnings, p.redundantLimitWarnings(set.Limits, indexed("tiers.sets", i)+".limits", replaceLimits(p, set.Limits))...)
	}
	return warnings
}

// keyedByAddressOnly reports whether only the address distinguishes the clients of one
// route.
func (p *Policy) keyedByAddressOnly() bool {
	return slices.Contains(p.Key, string(KeyIP)) && !slices.ContainsFunc(p.Key, func(entry string) bool {
		return !slices.Contains([]string{string(KeyIP), string(KeyPath), string(KeyMethod), string(KeyHost)}, entry)
	})
}

// redundancyWarnings warns of repeated entries.
func (k keyBuilder) redundancyWarnings() []Warning {
	var warnings []Warning
	for i := range k {
		if slices.ContainsFunc(k[:i], func(other keyEntry) bool { return slices.Equal(other, k[i]) }) {
			warnings = append(warnings, Warning{indexed("key", i), "repeats an earlier part of the key: remove it"})
		}
	}
	return warnings
}

// redundantLimitWarnings warns of each of limits that can never deny, because a limit in
// all is stricter. all includes limits; nil means limits alone. Of two equally strict
// limits, the second is reported.
func (p *Policy) redundantLimitWarnings(limits []limiter.Limit, path string, all []limiter.Limit) []Warning {
	if all == nil {
		all = limits
	}
	var warnings []Warning
	for i := range limits {
		l := &limits[i]
		own := slices.IndexFunc(all, func(other limiter.Limit) bool { return p.limitName(&other) == p.limitName(l) })
		for j := range all {
			stricter := &all[j]
			if isLinked(l, p.Limits, p.Name) || isLinked(stricter, p.Limits, p.Name) {
				continue // neither denies by itself
			}
			if j == own || !p.sameCost(l, stricter) || !neverDenies(l, stricter) || (j > own && neverDenies(stricter, l)) {
				continue
			}
			warnings = append(warnings, Warning{indexed(path, i), "can never deny, because limit \"" + p.limitName(stricter) +
				"\" always does first: lower its count, or remove it"})
			break
		}
	}
	return warnings
}
