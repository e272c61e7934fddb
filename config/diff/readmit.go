package diff

import (
	"slices"
	"strings"
)

// readmissions warns of each protected policy that may admit keys which have spent a durable limit,
// although it keeps their counts. d has the changes and the losses.
func readmissions(d *Diff, running, next Outline, e settingsEdit) (warnings []Warning) {
	was := byPolicy(running.Counters)
	is := byPolicy(next.Counters)
	changes := make(map[string][]Change)
	for _, c := range d.Changes {
		changes[c.Policy] = append(changes[c.Policy], c)
	}
	claimSettings := compareTokens(e).settings()

	for _, p := range running.Policies {
		old, now := was[p.Name], is[p.Name]
		protected := slices.ContainsFunc(old, func(c Counter) bool { return c.Protected })
		refused := func(l Loss) bool { return l.Policy == p.Name && l.Protected }
		if !protected || slices.ContainsFunc(d.Losses, refused) {
			continue
		}

		var causes []string
		for _, c := range changes[p.Name] {
			if c.mayReadmit() {
				causes = append(causes, c.Setting)
			}
		}
		causes = append(causes, loosenedLimits(old, now)...)
		if choosesByClaim(p) {
			causes = append(causes, claimSettings...)
		}
		// Any policy can have an override for a network, which is set at run time.
		causes = append(causes, proxySettings(e)...)

		if len(causes) > 0 {
			warnings = append(warnings, Warning{
				Policy:  p.Name,
				Problem: "keys that have spent a limit may be admitted again after the change to " + strings.Join(causes, ", "),
				Fix:     "check that you mean it, because `protect` allows such a change",
			})
		}
	}
	return warnings
}

// harmless lists the settings of a policy that cannot admit a spent key. Any other one, also a future one, can.
var harmless = strings.Fields(`protect start_over require_key deny deny_status store_keys keep_usage webhook
	cooldown.for cooldown.extend cooldown.forget_after cooldown.covers`)

// mayReadmit reports whether a change within a policy may admit a spent key. It leaves the limits to loosenedLimits.
func (c Change) mayReadmit() bool {
	switch c.Setting {
	case "shadow", "exempt":
		return c.Kind != removed
	case "on_unreachable":
		return c.To == "allow" || c.To == "share"
	case "on_cut":
		return c.Kind == removed
	case "key":
		return addsSources(c)
	case "tiers.by", "tiers.sets":
		return true
	}
	isLimit := strings.HasPrefix(c.Setting, "limits.") || strings.HasPrefix(c.Setting, "tiers.")
	return !isLimit && !slices.Contains(harmless, c.Setting)
}

// addsSources reports whether a key gets further alternatives, which take requests off the counter
// for missing keys. Every other change of a key is a loss or a respelling.
func addsSources(key Change) bool { return strings.Count(key.To, "|") > strings.Count(key.From, "|") }

// loosenedLimits names the durable limits that may allow more than before, in any tier.
func loosenedLimits(was, now policyCounters) (names []string) {
	for i := range was {
		old := &was[i]
		for tier, count := range old.Counts {
			next := now.tierFor(old, tier)
			kept := now.inTier(next, old.Tag)
			if kept == nil || !old.Durable {
				continue
			}
			higher := kept.Counts[next] > count || kept.MaxCount > old.MaxCount
			name := "limit " + kept.Name
			if (higher || kept.Terms[next] != old.Terms[tier]) && !slices.Contains(names, name) {
				names = append(names, name)
			}
		}
	}
	return names
}

// choosesByClaim reports whether a claim may choose the tier, a count or the prices of p's requests.
func choosesByClaim(p Policy) bool {
	return slices.ContainsFunc(p.Settings, func(s Setting) bool {
		isPrices := s.Path == "prices" // whose source is hidden
		return isPrices || (s.Path != "key" && strings.Contains(s.Value, "jwt:"))
	})
}
