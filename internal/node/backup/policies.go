package backup

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/murmurate/murmurate/config/diff"
	"github.com/murmurate/murmurate/internal/node/overrideindex"
	"github.com/murmurate/murmurate/internal/store/backupfile"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

// quotaLimits lists, by policy, the limits whose counters a backup contains. Tiers and
// overrides have counters of their own if they change a limit's algorithm or period.
func (c *coordinator) quotaLimits() map[string][]backupfile.Limit {
	all := make(map[string][]backupfile.Limit)
	add := func(p *policy.Policy, limits []limiter.Limit) {
		for _, l := range limits {
			own := p.LimitNamed(l.Name)
			if own == nil {
				continue
			}
			l.Name = cmp.Or(own.Name, p.Name)
			l.Counter = own.Counter
			described := backupfile.Limit{Name: cmp.Or(l.Counter, l.Name), Tag: l.Tag(), Durable: l.Durable}
			if (l.Durable || l.Algorithm == limiter.Quota) && !slices.Contains(all[p.Name], described) {
				all[p.Name] = append(all[p.Name], described)
			}
		}
	}
	set := c.node.Policies()
	for _, p := range set.Policies() {
		add(&p, set.LimitSummary(p.Name).Forms)
	}
	for _, e := range c.node.Index.All() {
		if p, err := set.Policy(e.Policy()); err == nil {
			add(p, e.Limits())
		}
	}
	return all
}

func describePolicies(set *policy.Set, limits map[string][]backupfile.Limit, resets map[string]overrideindex.Reset) (policies []backupfile.Policy) {
	names := slices.AppendSeq(slices.Collect(maps.Keys(limits)), maps.Keys(resets))
	slices.Sort(names)
	for _, name := range slices.Compact(names) {
		reset := resets[name]
		described := backupfile.Policy{Name: name, ResetVersion: reset.Counter, ResetNode: reset.Node, Limits: limits[name]}
		if p, err := set.Policy(name); err == nil && len(described.Limits) > 0 {
			described.Key = append([]string{}, p.Key...) // not nil, which means unknown
		}
		policies = append(policies, described)
	}
	return policies
}

func resetOf(p *backupfile.Policy) overrideindex.Reset {
	return overrideindex.Reset{Counter: p.ResetVersion, Node: p.ResetNode}
}

// storage says by tag which counts belong on disk. Other tags are from a data directory too,
// but their limits no longer exist.
type storage map[uint64]bool

// newStorage compares the limits of a backup with the current ones.
//
// A count with the tag 0 was only in memory, and may belong to any quota. It is stored if
// the quotas have become durable. It is not stored while one has stayed in memory, because
// resetting that one would leave the count on disk.
func newStorage(then []backupfile.Policy, now map[string][]backupfile.Limit) storage {
	s := storage{0: false}
	for _, limits := range now {
		for _, l := range limits {
			s[l.Tag] = s[l.Tag] || l.Durable
			s[0] = s[0] || l.Durable
		}
	}
	for _, p := range then {
		for _, l := range p.Limits {
			if !l.Durable && slices.Contains(now[p.Name], l) {
				s[0] = false
			}
		}
	}
	return s
}

func (s storage) stores(tag uint64) bool {
	durable, known := s[tag]
	return durable || !known
}

// shifts says by tag where a count goes: it is written once for each number, which is
// XORed into its subject.
//
// A reset of a policy changes the salt in the subjects of its counters, so a count moves from
// one reset to another by the XOR of their salts. But a count without a scope has only its
// limit's tag, which policies can share and which is 0 if it is unknown. It is therefore
// written for every policy that it may belong to. No key has the other subjects.
type shifts map[uint64][]uint64

func (s shifts) add(limits []backupfile.Limit, by uint64) {
	for _, l := range limits {
		for _, tag := range [...]uint64{l.Tag, 0} {
			if !slices.Contains(s[tag], by) {
				s[tag] = append(s[tag], by)
			}
		}
	}
}

// unmatchedLimits warns of each limit of a backup whose counts no current limit reads.
func unmatchedLimits(then []backupfile.Policy, now map[string][]backupfile.Limit) (warnings []string) {
	for _, p := range then {
		for _, l := range p.Limits {
			if !slices.ContainsFunc(now[p.Name], func(current backupfile.Limit) bool { return current.Tag == l.Tag }) {
				warnings = append(warnings, fmt.Sprintf(
					"limit %q of policy %q was removed or renamed, or has another algorithm, period or align: its counts apply only if it returns, or if the renamed limit has `counter: %s`", l.Name, p.Name, l.Name))
			}
		}
	}
	return slices.Compact(warnings)
}

// changedKeys warns of each policy of a backup whose counts are under keys that requests no longer get.
func changedKeys(then []backupfile.Policy, now *policy.Set) (warnings []string) {
	for _, p := range then {
		current, err := now.Policy(p.Name)
		if err != nil || p.Key == nil || diff.KeepsKey(p.Key, current.Key) {
			continue
		}
		former := fmt.Sprintf("the key %q", p.Key)
		if len(p.Key) == 0 {
			former = "no `key`"
		}
		warnings = append(warnings, fmt.Sprintf(
			"policy %q has another key than in the backup: clients whose key is different now get their counts only if it has %s again", p.Name, former))
	}
	return warnings
}
