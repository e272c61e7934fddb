package policy

import (
	"slices"

	"github.com/murmurate/murmurate/internal/base/ipnet"
	"github.com/murmurate/murmurate/policy/internal/textindex"
)

// index narrows down a list of policies or exemptions to the candidates, which are those that a request may
// match. Only they need a full match.
//
// It is a tree. A branch looks up one value of the request, such as its path, and continues in the index of the
// entries that accept this value, which looks at their next condition.
type index struct {
	always   []int32 // the positions of the entries that are candidates for every request, in order
	branches []branch
}

// branch divides the entries whose next condition is on the same source. Its keys are the networks or
// globs of those conditions.
type branch struct {
	source   source
	strict   bool             // see matcher.strict
	networks ipnet.Table      // if the source is the address
	globs    *textindex.Index // otherwise
	childOf  []int32          // by the position of a key
	children []index
}

// usualCandidates is the room that callers of candidates keep on the stack.
const usualCandidates = 32

// candidates returns the positions of the entries that v may match, in order. It may use room, which is
// empty. The result is only for reading.
func (x *index) candidates(room []int32, v *view) []int32 {
	if len(x.branches) == 0 {
		return x.always
	}
	return sortedSet(x.appendCandidates(room, v))
}

// appendCandidates appends the candidates in no order. They may repeat.
func (x *index) appendCandidates(found []int32, v *view) []int32 {
	found = append(found, x.always...)
	for i := range x.branches {
		b := &x.branches[i]
		var room [16]int32
		reached := b.appendKeys(room[:0], v)
		for j, key := range reached {
			reached[j] = b.childOf[key]
		}
		for _, child := range sortedSet(reached) {
			found = b.children[child].appendCandidates(found, v)
		}
	}
	return found
}

// appendKeys appends the positions of the keys of b that v has.
func (b *branch) appendKeys(keys []int32, v *view) []int32 {
	switch b.source.kind {
	case KeyIP:
		for key := range b.networks.Containing(v.address()) {
			keys = append(keys, int32(key))
		}
		return keys
	case KeyMethod:
		return b.globs.Search(keys, v.method)
	case KeyHost:
		return b.globs.Search(keys, v.url().host)
	case KeyPath:
		return b.appendPathKeys(keys, v.url())
	default:
		first, others := v.fieldValues(&b.source, b.strict)
		keys = b.appendFieldKeys(keys, first)
		for _, value := range others { // any value of a repeated field may match
			keys = b.appendFieldKeys(keys, value)
		}
		return keys
	}
}

// appendPathKeys is appendKeys for every reading and alias of the request's paths.
func (b *branch) appendPathKeys(keys []int32, u *requestURL) []int32 {
	for i := range u.pathCount() {
		readings := u.path(i)
		for _, path := range readings.All() {
			keys = b.globs.Search(keys, path)
		}
		if readings.HasAliases() {
			var room [3]string
			for _, alias := range readings.AppendAliases(room[:0]) {
				keys = b.globs.Search(keys, alias)
			}
		}
	}
	return keys
}

// appendFieldKeys is appendKeys for both spellings of one value of a field.
func (b *branch) appendFieldKeys(keys []int32, value string) []int32 {
	value = b.source.trim(value)
	if value == "" {
		return keys
	}
	if normal := b.source.normalize(value); normal != value {
		keys = b.globs.Search(keys, normal)
	}
	return b.globs.Search(keys, value)
}

// sortedSet sorts list in place, and removes its repeats.
func sortedSet(list []int32) []int32 {
	if len(list) < 2 {
		return list
	}
	slices.Sort(list)
	return slices.Compact(list)
}
