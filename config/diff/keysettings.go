package diff

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/murmurate/murmurate/policy"
)

// settingsEdit holds the settings of a node, and those that it would have after a restart.
type settingsEdit struct{ running, next []Setting }

func (e settingsEdit) changes(path string) bool {
	return find(e.running, path).Value != find(e.next, path).Value
}

// changed returns those of paths that change.
func (e settingsEdit) changed(paths ...string) []string {
	return slices.DeleteFunc(slices.Clone(paths), func(path string) bool { return !e.changes(path) })
}

// keyEffect is a way in which a setting outside the policies leaves counts behind.
type keyEffect struct {
	// Loss lacks what depends on the counter.
	Loss
	// affects is given a counter, and those that its policy has after the change.
	affects func(old *Counter, now policyCounters) bool
}

// onKey returns an affects for the keys with a source for which is holds, before and after the change.
func onKey(is func(source) bool) func(*Counter, policyCounters) bool {
	return func(old *Counter, now policyCounters) bool { return reads(is, old.Key...) && reads(is, now[0].Key...) }
}

// lostBySettings returns the losses that the settings cause, among counters that the policies keep.
func lostBySettings(e settingsEdit, kept, now []Counter) (losses []Loss) {
	effects := slices.Concat(prefixEffects(e), proxyEffects(e), tokenEffects(e))
	is := byPolicy(now)
	for i := range kept {
		old := &kept[i]
		var named []string
		for _, effect := range effects {
			if slices.Contains(named, effect.Setting) || !effect.affects(old, is[old.Policy]) {
				continue
			}
			named = append(named, effect.Setting)

			loss := effect.Loss
			loss.Policy = old.Policy
			loss.Limit = old.Name
			loss.Durable = old.Durable
			loss.Protected = old.Protected && !loss.Possible
			loss.Counter = old
			losses = append(losses, loss)
		}
	}
	return losses
}

// lostByIdentity returns a loss of all counts if the identity key changes.
func lostByIdentity(e settingsEdit, counters []Counter) []Loss {
	if identity(e.running) == identity(e.next) {
		return nil
	}
	cause := SecretPath
	if e.changes(IdentityKeyPath) {
		cause = IdentityKeyPath
	}
	return []Loss{{
		Setting: cause,
		Problem: "the identity key changes, so no count or run-time override applies after the restart",
		Fix:     "set cluster.identity_key to the key that the node has now; see docs/reference/security.md#rotating-the-secret",
		Durable: slices.ContainsFunc(counters, func(c Counter) bool { return c.Durable }),
		Restart: true,
	}}
}

// onKeyless is the affects for policies without a key. Gateways and middleware may count those by address.
func onKeyless(_ *Counter, now policyCounters) bool { return len(now[0].Key) == 0 }

const keylessProblem = "the policy has no key, so a gateway or middleware may count by address; "

func prefixEffects(e settingsEdit) (effects []keyEffect) {
	const problem = "addresses get new keys, which start from zero after the restart"
	former := withLengths([]string{"ip"}, lengthsIn(e.running))[0]
	for _, path := range e.changed(ipv4PrefixPath, ipv6PrefixPath) {
		usesSetting := func(s source) bool {
			if path == ipv4PrefixPath {
				return isAddress(s) && s.lengths.IPv4 == 0
			}
			return isAddress(s) && s.lengths.IPv6 == 0
		}
		keyed := Loss{
			Setting: path, Restart: true, Problem: problem,
			Fix: "keep " + path + ", or write the former lengths in this policy's key, as in " + former,
		}
		keyless := Loss{
			Setting: path, Restart: true, Possible: true, Problem: keylessProblem + problem,
			Fix: "keep " + path + ", unless every check gives its own key",
		}
		effects = append(effects, keyEffect{keyed, onKey(usesSetting)}, keyEffect{keyless, onKeyless})
	}
	return effects
}

// proxySettings returns the changed settings that say where a client's address is read.
func proxySettings(e settingsEdit) []string {
	return e.changed(trustedProxiesPath, clientIPHeaderPath)
}

func proxyEffects(e settingsEdit) (effects []keyEffect) {
	for _, path := range proxySettings(e) {
		keyed := Loss{
			Setting: path, Restart: true, Possible: true,
			Problem: "after the restart, clients behind a proxy may be seen at other addresses, which start from zero",
			Fix:     "keep " + path + ", unless every client keeps its address, or has had a wrong one",
		}
		keyless := keyed
		keyless.Problem = keylessProblem + keyed.Problem
		effects = append(effects, keyEffect{keyed, onKey(isAddress)}, keyEffect{keyless, onKeyless})
	}
	return effects
}

// lengthsIn returns the prefix lengths among settings, or zeros.
func lengthsIn(settings []Setting) policy.AddressBits {
	ipv4, _ := strconv.Atoi(find(settings, ipv4PrefixPath).Value)
	ipv6, _ := strconv.Atoi(find(settings, ipv6PrefixPath).Value)
	return policy.AddressBits{IPv4: ipv4, IPv6: ipv6}
}

// withLengths returns key with both prefix lengths written in each ip source, as they are on a node with the given ones.
func withLengths(key []string, node policy.AddressBits) (written []string) {
	node = source{lengths: node}.lengthsOn(defaultLengths)
	for _, entry := range key {
		texts := strings.Split(entry, "|")
		for i, text := range texts {
			if s := parseSource(text); isAddress(s) {
				lengths := s.lengthsOn(node)
				texts[i] = strings.Replace(text, policy.BareSource(text), fmt.Sprintf("ip/%d/%d", lengths.IPv4, lengths.IPv6), 1)
			}
		}
		written = append(written, strings.Join(texts, "|"))
	}
	return written
}

// withWrittenLengths applies withLengths to the keys that are edited, if the settings are known. A length
// can move between the key and the settings, and only the two together say whether addresses keep their keys.
func withWrittenLengths(e settingsEdit, before, now []Counter) (_, _ []Counter) {
	if e.running == nil {
		return before, now
	}
	was := byPolicy(before)
	is := byPolicy(now)
	rewrite := func(counters []Counter, settings []Setting) []Counter {
		lengths := lengthsIn(settings)
		counters = slices.Clone(counters)
		for i := range counters {
			c := &counters[i]
			isKept := len(was[c.Policy]) > 0 && len(is[c.Policy]) > 0
			if isKept && !slices.Equal(was[c.Policy][0].Key, is[c.Policy][0].Key) {
				c.Key = withLengths(c.Key, lengths)
			}
		}
		return counters
	}
	return rewrite(before, e.running), rewrite(now, e.next)
}
