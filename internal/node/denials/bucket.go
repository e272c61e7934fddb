package denials

import (
	"math"
	"slices"
	"time"

	"github.com/murmurate/murmurate/limiter"
)

const (
	// A new key takes the next of the recent places, so the latest denials are complete. The key
	// that was there competes for one of the kept places; see weakness.
	keptPlaces, recentPlaces = 8, 8
	places                   = keptPlaces + recentPlaces
	// firmPlaces of the kept ones do not go to a key for having more denials. Otherwise a flood that
	// repeats each of its keys would displace everyone who was denied before it.
	firmPlaces = 4
	// staleSeconds is how long after its last denial a key defends its place against its own policy.
	staleSeconds = 3600
)

// bucket holds the keys whose fingerprints select it. marks[i] describes entries[i], and the kept places come first.
type bucket struct {
	turn uint8 // counts new keys
	// lostUntil is the Unix time in seconds before which denials were dropped. lostGroups has the
	// groupBit of their policies.
	lostUntil  uint32
	lostGroups uint64
	marks      [places]mark
	entries    [places]entry
}

// mark is what searches need of an entry. It is small, so that they read little memory.
type mark struct {
	tag     uint16 // a part of the fingerprint
	group   uint8  // a hash of the policy
	denials uint8  // saturates; 0 if the place is free
	last    uint32 // Unix time in seconds
}

// entry holds the denials of one key.
type entry struct {
	fingerprint limiter.Subject
	policy      string
	latest      series // apart from the others, so that a new key allocates nothing
	earlier     []series
	call        *Call // the last one that was denied, or nil
}

func (e *entry) noteCall(c *Call) {
	if len(c.Charges) == 0 {
		return
	}
	if e.call == nil {
		e.call = new(Call)
	}
	e.call.set(c)
}

func tagOf(k *Key) uint16         { return uint16(k.Fingerprint.Hi) }
func groupOf(k *Key) uint8        { return uint8(limiter.Group(k.Policy)) }
func groupBit(group uint8) uint64 { return 1 << (group % 64) }

// find returns the place of k, or -1.
func (b *bucket) find(k *Key) int {
	tag := tagOf(k)
	for n := range places {
		i := (keptPlaces + n) % places // the recent places fill first
		if b.marks[i].tag == tag && b.entries[i].fingerprint == k.Fingerprint && b.entries[i].policy == k.Policy {
			return i
		}
	}
	return -1
}

// fetch reads the memory that add will probably need: the marks, the newest entry and the next one.
func (b *bucket) fetch(now uint32) int64 {
	if b.isFlooded(now) {
		return int64(b.marks[0].tag + b.marks[places-1].tag)
	}
	newest, next := &b.entries[recentPlace(b.turn-1)], &b.entries[recentPlace(b.turn)]
	return int64(b.marks[keptPlaces].tag+b.marks[places-1].tag) + int64(len(newest.policy)+len(next.policy)) + newest.latest.Count + next.latest.Count
}

// isFlooded reports whether new keys arrive so fast that the recent places do not last a second.
func (b *bucket) isFlooded(now uint32) bool {
	return b.lostUntil > now && b.marks[recentPlace(b.turn)].last == now
}

func recentPlace(turn uint8) int { return keptPlaces + int(turn%recentPlaces) }

func (b *bucket) add(d *denial) {
	k, kind, at := &d.key, d.kind, d.call.At
	second := d.second()
	i := b.find(k)
	if i < 0 {
		group := groupOf(k)
		if b.isFlooded(second) && b.marks[recentPlace(b.turn)].group == group {
			b.noteLoss(group, second) // the key would be dropped within this second too
			return
		}
		i = b.vacate(second)
		b.marks[i] = mark{tag: tagOf(k), group: group, denials: 1, last: second}
		spare := b.entries[i].call
		b.entries[i] = entry{fingerprint: k.Fingerprint, policy: k.Policy, latest: series{Kind: kind, First: at, Last: at, Count: 1}}
		if len(d.call.Charges) > 0 {
			b.entries[i].call = spare // so that a flood of new keys allocates nothing
		}
		b.entries[i].noteCall(&d.call)
		return
	}

	m, e := &b.marks[i], &b.entries[i]
	e.noteCall(&d.call)
	m.last = max(m.last, second)
	if m.denials < math.MaxUint8 {
		m.denials++
	}
	if e.latest.isContinuedBy(kind, at) {
		e.latest.Last = max(e.latest.Last, at)
		e.latest.Count++
		return
	}

	e.earlier = extend(e.earlier, &e.latest)
	e.latest = series{Kind: kind, First: at, Last: at, Count: 1}
	if len(e.earlier) == maxSeries {
		var lost int64
		e.earlier, lost = shorten(e.earlier)
		if lost != 0 {
			b.noteLoss(m.group, uint32(lost/int64(time.Second)))
		}
	}
}

// vacate returns the place for a new key. The entry there is that of the dropped key, if any.
func (b *bucket) vacate(now uint32) int {
	next := recentPlace(b.turn)
	b.turn++
	if b.marks[next].denials == 0 {
		return next
	}

	var held [math.MaxUint8 + 1]uint8 // places by group
	own := b.marks[next].group
	held[own] = places
	for i := range b.marks {
		if group := b.marks[i].group; group != own { // in a flood, few are
			held[own]--
			held[group]++
		}
	}
	loser := next
	weakest := b.marks[next].weakness(held[own], false, now)
	for i := range keptPlaces {
		m := &b.marks[i]
		if w := m.weakness(held[m.group], i < firmPlaces, now); w > weakest {
			loser, weakest = i, w
		}
	}

	if m := &b.marks[loser]; m.denials > 0 {
		b.noteLoss(m.group, m.last)
	}
	if loser != next {
		b.marks[loser] = b.marks[next]
		b.entries[loser], b.entries[next] = b.entries[next], b.entries[loser]
	}
	return next
}

// weakness ranks the keys to drop. The policy that holds the most places loses one: its stalest key, or else
// the one with the fewest denials.
func (m *mark) weakness(heldByPolicy uint8, firm bool, now uint32) int64 {
	ofPolicy := int64(heldByPolicy) << 32
	switch age := int64(now) - int64(m.last); {
	case m.denials == 0:
		return math.MaxInt64
	case age > staleSeconds:
		return ofPolicy + age
	case firm:
		return ofPolicy
	}
	return ofPolicy + int64(math.MaxUint8-m.denials)
}

func (b *bucket) noteLoss(group uint8, second uint32) {
	b.lostUntil = max(b.lostUntil, second+1)
	b.lostGroups |= groupBit(group)
}

// read returns the denials of k, and the Unix time in nanoseconds before which some may have been dropped.
func (b *bucket) read(k *Key) (found []series, since int64) {
	if i := b.find(k); i >= 0 {
		found = append(slices.Clone(b.entries[i].earlier), b.entries[i].latest)
	}
	if b.lostGroups&groupBit(groupOf(k)) != 0 {
		since = int64(b.lostUntil) * int64(time.Second)
	}
	return found, since
}

// lastCall returns a copy of the last denied call of k, or nil.
func (b *bucket) lastCall(k *Key) *Call {
	i := b.find(k)
	if i < 0 || b.entries[i].call == nil {
		return nil
	}
	return b.entries[i].call.clone()
}

func (b *bucket) erase(k *Key) {
	if i := b.find(k); i >= 0 {
		b.free(i)
	}
}

// sweep deletes the series that ended before oldest.
func (b *bucket) sweep(oldest int64) {
	for i := range b.entries {
		e := &b.entries[i]
		e.earlier = dropBefore(e.earlier, oldest)
		if e.latest.Last < oldest {
			b.free(i)
		}
	}
}

func (b *bucket) free(i int) {
	b.marks[i] = mark{}
	b.entries[i] = entry{}
}
