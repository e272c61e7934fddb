package share

import (
	"container/list"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/limiter/keyspace"
)

const (
	// maxDeniedKeys bounds the keys whose denials a node remembers.
	maxDeniedKeys = 8192
	denialShards  = 16
	// filterCells is large enough that most cells of a full shard are empty.
	filterCells = 4 * maxDeniedKeys / denialShards
	// recentLowerings is how many lowerings a shard remembers. Each is needed for one round trip.
	recentLowerings = 64
)

// denials holds the keys that owners have denied to this node. The zero value is empty.
type denials [denialShards]denialShard

// denialShard holds a part of the denied keys. When it is full, the policy with the most keys loses
// the one that was denied longest ago. So a flood in one policy leaves the others alone.
//
// Invariant: each key is in the list of one group, and is counted in its cell. No group is empty.
type denialShard struct {
	// size is len(keys). While it is 0, checks skip the filter, which is seldom in the processor's cache.
	size atomic.Int32
	// filter counts the keys by hash, so that a check of another key seldom needs the lock.
	filter [filterCells]atomic.Int32

	mu      sync.Mutex
	keys    map[limiter.Subject]*deniedKey
	groups  []*denialGroup
	lowered [recentLowerings]lowering
}

// denialGroup lists the denied keys of one policy, with the latest denial last.
type denialGroup struct {
	origin limiter.Origin
	id     uint32
	keys   list.List // of *deniedKey
}

func (g *denialGroup) oldest() *deniedKey {
	k, _ := g.keys.Front().Value.(*deniedKey)
	return k
}

// deniedKey has either the limits that deny a key, or the state of its plain counter.
type deniedKey struct {
	subject limiter.Subject
	group   *denialGroup
	place   *list.Element
	// heardAt is the Instant.Mono at which the latest denial arrived.
	heardAt int64
	limits  []deniedLimit
	counter keyspace.CounterState
}

// lowering records when a reset or refund of a key has ended, as Instant.Mono.
type lowering struct {
	subject limiter.Subject
	at      int64
}

func (d *denials) shardOf(subject limiter.Subject) *denialShard { return &d[subject.Hi%denialShards] }

func (sh *denialShard) cell(subject limiter.Subject) *atomic.Int32 {
	return &sh.filter[subject.Hi/denialShards%filterCells]
}

func (sh *denialShard) loweringLocked(subject limiter.Subject) *lowering {
	return &sh.lowered[subject.Hi/denialShards%recentLowerings]
}

// mayHave is false for most keys that have no denial. It takes no lock.
func (d *denials) mayHave(subject limiter.Subject) bool {
	sh := d.shardOf(subject)
	return sh.size.Load() != 0 && sh.cell(subject).Load() != 0
}

// visit calls do with the entry of subject, if there is one. It removes an entry that do leaves empty.
func (d *denials) visit(subject limiter.Subject, do func(*deniedKey)) {
	if !d.mayHave(subject) {
		return
	}
	sh := d.shardOf(subject)
	sh.mu.Lock()
	defer sh.mu.Unlock()
	k := sh.keys[subject]
	if k == nil {
		return
	}
	do(k)
	if len(k.limits) == 0 && k.counter == (keyspace.CounterState{}) {
		sh.removeLocked(k)
	}
}

// store lets fill record a denial of call, which was made at asked and answered at now.
func (d *denials) store(call *limiter.Call, asked, now int64, fill func(*deniedKey)) {
	sh := d.shardOf(call.Subject)
	sh.mu.Lock()
	defer sh.mu.Unlock()
	if l := sh.loweringLocked(call.Subject); l.subject == call.Subject && asked < l.at {
		return // the owner may have denied the call before it applied that reset or refund
	}

	k := sh.keys[call.Subject]
	if k == nil {
		k = sh.addLocked(call.Subject, &call.Charges[0])
	}
	k.group.keys.MoveToBack(k.place)
	k.heardAt = now
	fill(k)
}

// lower forgets the denials of subject, including those of calls that are in flight at now.
func (d *denials) lower(subject limiter.Subject, now int64) {
	sh := d.shardOf(subject)
	sh.mu.Lock()
	defer sh.mu.Unlock()
	*sh.loweringLocked(subject) = lowering{subject: subject, at: now}
	if k := sh.keys[subject]; k != nil {
		sh.removeLocked(k)
	}
}

// purge forgets the keys of an origin.
func (sh *denialShard) purge(o limiter.Origin) {
	sh.mu.Lock()
	defer sh.mu.Unlock()
	for _, g := range slices.Backward(sh.groups) { // an emptied group leaves the slice
		for g.origin == o && g.keys.Len() > 0 {
			sh.removeLocked(g.oldest())
		}
	}
}

// addLocked adds an empty entry to the group of c.
func (sh *denialShard) addLocked(subject limiter.Subject, c *limiter.Charge) *deniedKey {
	if sh.keys == nil {
		sh.keys = make(map[limiter.Subject]*deniedKey)
	}
	if len(sh.keys) == maxDeniedKeys/denialShards {
		sh.removeLocked(sh.largestGroupLocked().oldest())
	}

	i := slices.IndexFunc(sh.groups, func(g *denialGroup) bool { return g.origin == c.Origin && g.id == c.Group })
	if i < 0 {
		i = len(sh.groups)
		sh.groups = append(sh.groups, &denialGroup{origin: c.Origin, id: c.Group})
	}
	k := &deniedKey{subject: subject, group: sh.groups[i]}
	k.place = k.group.keys.PushBack(k)
	sh.keys[subject] = k
	sh.cell(subject).Add(1)
	sh.size.Add(1)
	return k
}

func (sh *denialShard) removeLocked(k *deniedKey) {
	delete(sh.keys, k.subject)
	sh.cell(k.subject).Add(-1)
	sh.size.Add(-1)
	k.group.keys.Remove(k.place)
	if k.group.keys.Len() == 0 {
		sh.groups = slices.DeleteFunc(sh.groups, func(g *denialGroup) bool { return g == k.group })
	}
}

// largestGroupLocked returns the largest group of the origin that has the most keys. The origin comes
// first because a caller can invent inline limits, each of which is a small group.
func (sh *denialShard) largestGroupLocked() *denialGroup {
	var keys [limiter.OriginEnvoy + 1]int
	for _, g := range sh.groups {
		keys[g.origin] += g.keys.Len()
	}
	return slices.MaxFunc(sh.groups, func(a, b *denialGroup) int {
		if more := keys[a.origin] - keys[b.origin]; more != 0 {
			return more
		}
		return a.keys.Len() - b.keys.Len()
	})
}
