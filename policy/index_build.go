package policy

import (
	"encoding/binary"
	"net/netip"
	"slices"

	"github.com/murmurate/murmurate/internal/base/ipnet"
	"github.com/murmurate/murmurate/policy/internal/textindex"
)

const (
	// minIndexed is the number of entries from which a branch is faster than trying each.
	minIndexed = 4
	// maxCopies is the number of places in an index up to which an entry is divided further. Without it, lists
	// of hosts and of paths that overlap in part would take room for each pair of a host and a path.
	maxCopies = 16
)

// indexEntry is a policy or an exemption while an index is built.
type indexEntry struct {
	position   int32
	conditions []indexCondition // those that no branch above has looked at
	copies     int              // the number of places that the branches above have given it
}

// indexCondition is something that every matching request has: an address in one of the networks, or a value
// of the source that one of the globs matches.
type indexCondition struct {
	source   source
	networks []netip.Prefix
	globs    []textindex.Glob
}

// newIndex returns the index of policies. A policy is a candidate if it or its cooldown may apply.
func newIndex(all []*rules) index {
	return indexOf(len(all), false, func(i int) []*matcher {
		if all[i].covers != nil {
			return []*matcher{all[i].match, all[i].covers}
		}
		return []*matcher{all[i].match}
	})
}

// newExemptionIndex returns the index of one policy's exemptions.
func newExemptionIndex(all []exemption) index {
	return indexOf(len(all), true, func(i int) []*matcher { return []*matcher{all[i].matcher} })
}

// indexOf returns the index of a list of n elements, each of which needs one of its matchers to match.
func indexOf(n int, strict bool, matchersOf func(i int) []*matcher) index {
	var entries []indexEntry
	for i := range n {
		for _, m := range matchersOf(i) {
			e := indexEntry{position: int32(i), copies: 1}
			if n >= minIndexed {
				e.conditions = m.indexConditions()
			}
			entries = append(entries, e)
		}
	}
	return buildIndex(entries, strict)
}

// indexConditions returns the conditions of c, in the order in which an index looks at them.
//
// The fields come last and keep their order, so an index reads a field only where a full match may read it too.
// The Go client depends on that. It sends the fields that its own index reads, which lacks the secret values,
// and a node that reads another field has to ask for it.
func (c *matcher) indexConditions() (conditions []indexCondition) {
	add := func(s source, globs []textindex.Glob) {
		if len(globs) > 0 {
			conditions = append(conditions, indexCondition{source: s, globs: globs})
		}
	}
	add(source{kind: KeyPath}, c.path.PatternGlobs())
	add(source{kind: KeyPath}, c.path.RegexGlobs())
	add(source{kind: KeyHost}, textindex.Globs(c.hosts.Items, (*hostPattern).glob))
	if c.networks.Len() > 0 {
		conditions = append(conditions, indexCondition{source: source{kind: KeyIP}, networks: c.networks.Networks()})
	}
	add(source{kind: KeyMethod}, textindex.Globs(c.methods, textindex.Literal))
	for i := range c.fields {
		add(c.fields[i].source, c.fields[i].globs())
	}
	return conditions
}

// buildIndex returns the index of entries.
func buildIndex(entries []indexEntry, strict bool) (x index) {
	var sources []source // in the order of the entries, so that every node builds the same index
	bySource := make(map[source][]indexEntry)
	for _, e := range entries {
		if len(entries) < minIndexed || len(e.conditions) == 0 || e.copies > maxCopies {
			x.always = append(x.always, e.position)
			continue
		}
		s := e.conditions[0].source
		if bySource[s] == nil {
			sources = append(sources, s)
		}
		bySource[s] = append(bySource[s], e)
	}
	for _, s := range sources {
		if len(bySource[s]) >= minIndexed {
			x.branches = append(x.branches, newBranch(s, bySource[s], strict))
			continue
		}
		for _, e := range bySource[s] {
			x.always = append(x.always, e.position)
		}
	}
	x.always = sortedSet(x.always)
	return x
}

// newBranch returns the branch of entries whose next condition is on s.
func newBranch(s source, entries []indexEntry, strict bool) branch {
	b := branch{source: s, strict: strict}
	var accepting [][]int32
	if s.kind == KeyIP {
		var networks []netip.Prefix
		networks, accepting = entriesByKey(entries, func(c *indexCondition) []netip.Prefix { return c.networks })
		b.networks = ipnet.NewTable(networks)
	} else {
		var globs []textindex.Glob
		globs, accepting = entriesByKey(entries, func(c *indexCondition) []textindex.Glob { return c.globs })
		b.globs = textindex.New(globs)
	}

	// Keys that the same entries accept share a child, so a list that many policies have in common makes no copies.
	var groups [][]int32
	groups, b.childOf = distinctGroups(accepting)
	places := make([]int, len(entries))
	for _, group := range groups {
		for _, i := range group {
			places[i]++
		}
	}
	b.children = make([]index, len(groups))
	var members []indexEntry
	for child, group := range groups {
		members = members[:0]
		for _, i := range group {
			e := &entries[i]
			members = append(members, indexEntry{position: e.position, conditions: e.conditions[1:], copies: e.copies * places[i]})
		}
		b.children[child] = buildIndex(members, strict)
	}
	return b
}

// entriesByKey returns the distinct keys of the entries' next conditions, and for each the indexes of the entries that have it.
func entriesByKey[K comparable](entries []indexEntry, keysOf func(*indexCondition) []K) (keys []K, accepting [][]int32) {
	positions := make(map[K]int, len(entries))
	for i := range entries {
		for _, key := range keysOf(&entries[i].conditions[0]) {
			at, known := positions[key]
			if !known {
				at = len(keys)
				positions[key] = at
				keys = append(keys, key)
				accepting = append(accepting, nil)
			}
			accepting[at] = append(accepting[at], int32(i))
		}
	}
	for at := range accepting {
		accepting[at] = slices.Compact(accepting[at]) // a list may repeat a key
	}
	return keys, accepting
}

// distinctGroups returns groups without repeats, and the position that each of groups has in that result.
func distinctGroups(groups [][]int32) (distinct [][]int32, positions []int32) {
	known := make(map[string]int32)
	var encoded []byte
	for _, group := range groups {
		encoded = encoded[:0]
		for _, i := range group {
			encoded = binary.AppendUvarint(encoded, uint64(i))
		}
		at, isKnown := known[string(encoded)]
		if !isKnown {
			at = int32(len(distinct))
			known[string(encoded)] = at
			distinct = append(distinct, group)
		}
		positions = append(positions, at)
	}
	return distinct, positions
}
