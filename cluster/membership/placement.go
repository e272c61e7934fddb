package membership

import (
	"encoding/binary"
	"maps"
	"slices"
	"time"

	"github.com/cespare/xxhash/v2"

	"github.com/murmurate/murmurate/cluster"
)

// tombstoneLife is how long the placement remembers a member that is gone. A node that was
// disconnected for less time cannot bring the member back.
const tombstoneLife = time.Hour

// entry is the placement's data on one member: its highest known incarnation and its state.
type entry struct {
	incarnation uint64
	state       cluster.State
}

// supersedes reports whether e has a higher incarnation than o, or the same incarnation and a
// later state.
func (e entry) supersedes(o entry) bool {
	if e.incarnation != o.incarnation {
		return e.incarnation > o.incarnation
	}
	return e.state > o.state
}

// wireEntry is an entry as it is sent between nodes.
type wireEntry struct {
	id string
	entry
	// age is how long the member has been gone, or 0 if it is not gone.
	age time.Duration
}

// record is an entry as a node holds it in memory.
type record struct {
	entry
	// since is when the member left or was evicted, by this node's clock. If the member is
	// not gone, it is when this node learned of the entry.
	since time.Time
}

// placement records which members own partitions, as the highest known entry for each ID.
// Merging is commutative, associative and idempotent, so nodes that receive the same entries
// in any order agree.
//
// Members that are gone stay as tombstones for tombstoneLife. A tombstone's age is sent with
// it and only grows, so exchanging it does not extend its life. A node that was away for longer
// can bring a name back, which is then evicted like any other member that does not answer. That
// a node lacks a name proves nothing, and nor does an incarnation: it comes from its member's clock.
//
// The map of records never changes, so copies of a placement can share it. The zero value is empty.
type placement struct {
	records map[string]record
}

// merge returns p with the given entries merged in, and whether any record
// differs from p's.
func (p placement) merge(entries []wireEntry, now time.Time) (placement, bool) {
	next := p
	cloned := false
	for _, e := range entries {
		r := record{entry: e.entry, since: now.Add(-e.age)}
		old, known := next.records[e.id]
		switch {
		case !known && e.state.Gone() && e.age >= tombstoneLife:
			continue
		case known && e.entry == old.entry:
			if !e.state.Gone() || !r.since.Before(old.since) {
				continue
			}
		case known && !e.supersedes(old.entry):
			continue
		}
		if !cloned {
			next.records = maps.Clone(p.records)
			cloned = true
			if next.records == nil {
				next.records = make(map[string]record, len(entries))
			}
		}
		next.records[e.id] = r
	}
	return next, cloned
}

// sweep deletes the tombstones that are older than tombstoneLife.
func (p *placement) sweep(now time.Time) {
	p.records = maps.Clone(p.records)
	for id, r := range p.records {
		if r.state.Gone() && now.Sub(r.since) >= tombstoneLife {
			delete(p.records, id)
		}
	}
}

// entries returns all records in their wire form, sorted by ID.
func (p placement) entries(now time.Time) []wireEntry {
	out := make([]wireEntry, 0, len(p.records))
	for _, id := range slices.Sorted(maps.Keys(p.records)) {
		r := p.records[id]
		e := wireEntry{id: id, entry: r.entry}
		if r.state.Gone() {
			e.age = max(0, now.Sub(r.since))
		}
		out = append(out, e)
	}
	return out
}

// epoch returns a nonzero hash of the active and leaving members and their incarnations.
func (p placement) epoch() uint64 {
	var b []byte
	for _, id := range slices.Sorted(maps.Keys(p.records)) {
		if r := p.records[id]; r.state == cluster.StateActive || r.state == cluster.StateLeaving {
			b = binary.AppendUvarint(b, uint64(len(id)))
			b = append(b, id...)
			b = binary.BigEndian.AppendUint64(b, r.incarnation)
			b = append(b, byte(r.state))
		}
	}
	return max(xxhash.Sum64(b), 1)
}

// holders returns the IDs of the members that may hold counters, which are the active and
// leaving ones, except self.
func (p placement) holders(self string) []string {
	var ids []string
	for id, r := range p.records {
		if id != self && (r.state == cluster.StateActive || r.state == cluster.StateLeaving) {
			ids = append(ids, id)
		}
	}
	return ids
}

// owners returns the ids of the members that own partitions, ascending.
func (p placement) owners() []string {
	var ids []string
	for id, r := range p.records {
		if r.state == cluster.StateActive {
			ids = append(ids, id)
		}
	}
	slices.Sort(ids)
	return ids
}
