package limiter

import (
	"maps"
	"sync"
	"sync/atomic"

	"github.com/murmurate/murmurate/internal/invariants"
)

// groupsPerOrigin bounds the groups of an origin, because callers can invent the names of inline
// limits. It lets a cell name its group with one byte.
const groupsPerOrigin = 256

// unknownGroup is the ID and the place of the group that has all counters without one of their own:
// those of an earlier release, Redis keys, and those of a group that found no free place.
const unknownGroup = 0

// account says what an entry counts toward.
type account struct {
	origin    Origin
	place     uint8 // of the group, among those of the origin
	essential bool
}

// redisAccount has all Redis keys.
var redisAccount = account{origin: OriginRedis, essential: true}

// entryCounts counts entries by whether they may be forgotten.
type entryCounts struct{ ordinary, essential atomic.Int64 }

// group is the room that one policy, inline limit or Envoy rule takes.
//
// Invariant: its counts are the sums of its cells, log blocks, holders and open charges in all shards.
type group struct {
	id atomic.Uint32 // Charge.Group
	probation
	entryCounts
	cells     atomic.Int64  // how many of the ordinary entries are cells
	borrowed  atomic.Int64  // how many of the essential entries came from the origin's reserve
	lacked    atomic.Int64  // the entries that its last refused call needed
	forgotten atomic.Uint64 // cells
}

// originGroups has the groups of one origin, and the sums of their counts.
type originGroups struct {
	// places finds a group by its ID. A change replaces the map, so that calls read it without a lock.
	places atomic.Pointer[map[uint32]uint8]
	// lastPlace is the highest place that was ever used.
	lastPlace atomic.Int32
	mu        sync.Mutex // held to change places
	all       [groupsPerOrigin]group

	entryCounts
	borrowed  atomic.Int64
	forgotten atomic.Uint64
}

// groups has the groups of a table that forgets, by origin.
type groups [len(originNames)]originGroups

func newGroups() *groups {
	gs := new(groups)
	for o := range gs {
		gs[o].places.Store(&map[uint32]uint8{unknownGroup: unknownGroup})
	}
	return gs
}

// of returns the group of an account.
func (gs *groups) of(a account) *group { return &gs[a.origin].all[a.place] }

// count adds n entries, which may be negative, to an account. It does nothing if gs is nil.
func (gs *groups) count(a account, n int) {
	if gs == nil {
		return
	}

	o := &gs[a.origin]
	g := gs.of(a)
	var entries int64
	if a.essential {
		o.essential.Add(int64(n))
		entries = g.essential.Add(int64(n))
	} else {
		o.ordinary.Add(int64(n))
		entries = g.ordinary.Add(int64(n))
	}

	if invariants.Enabled {
		invariants.Check(entries >= 0, "group: an entry leaves the account that it joined")
	}
}

// totals returns the table's ordinary and essential entries. Those that holds reserve are in neither.
func (gs *groups) totals() (ordinary, essential int64) {
	for o := range gs {
		ordinary += gs[o].ordinary.Load()
		essential += gs[o].essential.Load()
	}
	return ordinary, essential
}

// used returns the groups up to the last one that was ever used, by place.
func (o *originGroups) used() []group { return o.all[:o.lastPlace.Load()+1] }

// placeOf returns the place of a group, and gives it one if necessary. If all places are taken,
// it returns unknownGroup.
func (o *originGroups) placeOf(id uint32) uint8 {
	if place, final := o.find(id); final {
		return place
	}

	o.mu.Lock()
	defer o.mu.Unlock()
	if place, final := o.find(id); final {
		return place
	}

	place := uint8(unknownGroup + 1)
	for o.all[place].id.Load() != unknownGroup {
		place++
	}
	o.all[place].id.Store(id)
	o.lastPlace.Store(max(o.lastPlace.Load(), int32(place)))

	places := maps.Clone(*o.places.Load())
	places[id] = place
	o.places.Store(&places)
	return place
}

// find returns the place of a group. final is false if the group has none, but can get one.
func (o *originGroups) find(id uint32) (place uint8, final bool) {
	places := *o.places.Load()
	place, found := places[id]
	return place, found || len(places) == groupsPerOrigin
}

// freePlaces removes the groups without entries, once most places are taken.
//
// A concurrent call may just have looked up such a group. Its counter then counts toward the next
// group in that place. The counts stay correct, because they belong to the place.
func (o *originGroups) freePlaces() {
	o.mu.Lock()
	defer o.mu.Unlock()
	if len(*o.places.Load()) <= groupsPerOrigin/2 {
		return
	}

	places := maps.Clone(*o.places.Load())
	for id, place := range places {
		g := &o.all[place]
		if id != unknownGroup && g.ordinary.Load()+g.essential.Load() == 0 {
			delete(places, id)
			g.id.Store(unknownGroup)
			g.forgotten.Store(0)
		}
	}
	o.places.Store(&places)
}

// GroupUsage describes the room that one policy, inline limit or Envoy rule takes in a table with
// [TableOptions.Forget]. It is for the node's own use.
type GroupUsage struct {
	Origin Origin
	// Group is [Charge.Group]. A table tells 255 groups of each origin apart, and counts the rest as group 0.
	Group uint32
	// Entries is the group's part of [Table.Len], without what holds reserve.
	Entries int
	// Essential is how many of Entries are never forgotten.
	Essential int
	// Forgotten counts the counters and cooldowns that were forgotten. It may restart at 0 while
	// the group has no entries.
	Forgotten uint64
	// Full is set if the group has essential entries, and no room for a new key that needs more.
	Full bool
}

// Groups returns the groups that have entries or have forgotten some. It returns nil without
// [TableOptions.Forget]. It is for the node's own use.
func (t *Table) Groups() []GroupUsage {
	gs := t.budget.groups
	if gs == nil {
		return nil
	}

	var all []GroupUsage
	for o := range gs {
		for place := range gs[o].used() {
			a := account{origin: Origin(o), place: uint8(place), essential: true}
			g := gs.of(a)
			essential := g.essential.Load()
			usage := GroupUsage{
				Origin:    a.origin,
				Group:     g.id.Load(),
				Entries:   int(essential + g.ordinary.Load()),
				Essential: int(essential),
				Forgotten: g.forgotten.Load(),
				Full:      essential > 0 && t.budget.roomForNewKeys(a) < max(g.lacked.Load(), 1),
			}
			if usage.Entries > 0 || usage.Forgotten > 0 {
				all = append(all, usage)
			}
		}
	}
	return all
}

// Forgotten returns how many counters and cooldowns of an origin the table has ever forgotten.
// It is for the node's own use.
func (t *Table) Forgotten(o Origin) uint64 {
	if t.budget.groups == nil {
		return 0
	}
	return t.budget.groups[o&Origin(originFlags)].forgotten.Load()
}
