package policy

import (
	"math/bits"

	"github.com/murmurate/murmurate/policy/internal/pathmatch"
	"github.com/murmurate/murmurate/policy/internal/usertext"
)

// index narrows down the policies that a request can match. It maps each method, host,
// leading path segment and commonly tested field value to a bitset of policies. Only the
// policies in the intersection need a full match.
type index struct {
	policies     int
	conditional  int // how many of them have a condition that can be indexed
	method, host dimension
	segments     [indexedSegments]dimension
	fields       []fieldDimension
}

const (
	indexedSegments = 4
	indexedFields   = 8
	// minPoliciesPerField is how many policies must test a field's value before the field
	// is indexed.
	minPoliciesPerField = 4
	// minIndexed is the number of conditional policies from which the index is faster than trying each.
	minIndexed = 4
)

// fieldDimension indexes policies by the value that they require of a field.
type fieldDimension struct {
	dimension
	source source
}

// bitset is a set of policy indexes.
type bitset []uint64

func (b bitset) add(i int) { b[i/64] |= 1 << (i % 64) }

// dimension maps the values of one request property to the policies that accept them.
type dimension struct {
	byValue map[string]bitset
	any     bitset // the policies that take any value
}

func newDimension(policies int) dimension {
	return dimension{byValue: make(map[string]bitset), any: make(bitset, (policies+63)/64)}
}

// add records that a policy accepts the given values, or any value if none is given.
func (d *dimension) add(policy int, values ...string) {
	if len(values) == 0 {
		d.any.add(policy)
	}
	for _, value := range values {
		if d.byValue[value] == nil {
			d.byValue[value] = make(bitset, len(d.any))
		}
		d.byValue[value].add(policy)
	}
}

// finish adds the policies that accept any value to the set of every value.
func (d *dimension) finish() {
	for _, set := range d.byValue {
		for i := range set {
			set[i] |= d.any[i]
		}
	}
}

// lookup returns the policies that accept value.
func (d *dimension) lookup(value string) bitset {
	if set, ok := d.byValue[value]; ok {
		return set
	}
	return d.any
}

// lookupFolded is the fallback for a value that is not in byValue: it looks up the
// case-folded value.
func (d *dimension) lookupFolded(value string) bitset {
	var room [64]byte
	if folded := usertext.AppendFolded(room[:0], value); string(folded) != value && d.byValue[string(folded)] != nil {
		return d.byValue[string(folded)]
	}
	return d.any
}

func newIndex(all []*rules) index {
	x := index{policies: len(all), method: newDimension(len(all)), host: newDimension(len(all))}
	for i := range x.segments {
		x.segments[i] = newDimension(len(all))
	}
	for i, r := range all {
		m := r.required()
		if len(m.methods) > 0 || len(m.hosts) > 0 || len(m.fields) > 0 || !m.path.MatchesAll() {
			x.conditional++
		}
		x.method.add(i, m.methods...)
		x.host.add(i, hostNames(m.hosts)...)
		for at := range x.segments {
			x.segments[at].add(i, m.path.SegmentsAt(at)...)
		}
	}
	x.addFields(all)
	x.method.finish()
	x.host.finish()
	for i := range x.segments {
		x.segments[i].finish()
	}
	return x
}

// required returns conditions that every request meets to which the policy or its cooldown applies.
func (r *rules) required() *matcher {
	if r.covers != nil {
		return &matcher{}
	}
	return r.match
}

// hostNames returns the hosts that patterns match, or nil if one has a wildcard.
func hostNames(patterns []hostPattern) (names []string) {
	for _, h := range patterns {
		if h.name == "" {
			return nil
		}
		names = append(names, h.name)
	}
	return names
}

// addFields adds a dimension for each field that enough policies test.
func (x *index) addFields(all []*rules) {
	wanted := make(map[source]map[int]string) // by policy
	for i, r := range all {
		for _, f := range r.required().fields {
			if f.value == "" {
				continue
			}
			if wanted[f.source] == nil {
				wanted[f.source] = make(map[int]string)
			}
			wanted[f.source][i] = f.value // if a policy requires two values, indexing either is enough
		}
	}
	for s, byPolicy := range wanted {
		if len(byPolicy) < minPoliciesPerField || len(x.fields) == indexedFields {
			continue
		}
		d := fieldDimension{newDimension(len(all)), s}
		for i := range all {
			if value, ok := byPolicy[i]; ok {
				d.add(i, value)
			} else {
				d.add(i)
			}
		}
		d.finish()
		x.fields = append(x.fields, d)
	}
}

// eachCandidate calls f with every policy that v may match, in order, until f returns
// false.
func (x *index) eachCandidate(v *view, f func(policy int) bool) {
	if x.conditional < minIndexed {
		for i := range x.policies {
			if !f(i) {
				break
			}
		}
		return
	}
	var room [2 + indexedFields]bitset
	sets := append(room[:0], x.method.lookup(v.method), x.host.lookup(v.url().host))
	for i := range x.fields {
		s := &x.fields[i].source
		if value, others := v.values(s); len(others) == 0 { // any value of a repeated field may match
			sets = append(sets, x.fields[i].lookup(s.normalize(s.trim(value))))
		}
	}
	first := x.lookupPath(v.url().paths.All()[0])
	var others [][indexedSegments]bitset
	if v.url().paths.HasAliases() {
		others = make([][indexedSegments]bitset, 0, 2) // on the stack, because /a.json is an ordinary path
		others = x.lookupAliases(others, &v.url().paths)
	}
	for _, path := range v.url().paths.All()[1:] {
		others = append(others, x.lookupPath(path))
	}
	for i := range v.url().further {
		readings := &v.url().further[i]
		for _, path := range readings.All() {
			others = append(others, x.lookupPath(path))
		}
		if readings.HasAliases() {
			others = x.lookupAliases(others, readings)
		}
	}
	for word := range sets[0] {
		left := intersect(first[:], word)
		for i := range others { // any reading or alias may match
			left |= intersect(others[i][:], word)
		}
		left &= intersect(sets, word)
		for ; left != 0; left &= left - 1 {
			if !f(word*64 + bits.TrailingZeros64(left)) {
				return
			}
		}
	}
}

// lookupPath returns the set of policies for each leading segment of path.
func (x *index) lookupPath(path string) (sets [indexedSegments]bitset) {
	for i := range sets {
		var segment string
		segment, path = pathmatch.NextSegment(path)
		sets[i] = x.segments[i].byValue[segment]
		if sets[i] == nil {
			sets[i] = x.segments[i].lookupFolded(segment)
		}
	}
	return sets
}

// lookupAliases appends to sets the result of lookupPath for each alias of a path.
func (x *index) lookupAliases(sets [][indexedSegments]bitset, readings *pathmatch.Readings) [][indexedSegments]bitset {
	var room [3]string
	for _, alias := range readings.AppendAliases(room[:0]) {
		sets = append(sets, x.lookupPath(alias))
	}
	return sets
}

// intersect returns one word of the intersection of sets.
func intersect(sets []bitset, word int) uint64 {
	all := ^uint64(0)
	for _, set := range sets {
		all &= set[word]
	}
	return all
}
