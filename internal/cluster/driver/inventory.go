package driver

import (
	"encoding/binary"

	"github.com/cespare/xxhash/v2"

	"github.com/murmurate/murmurate/internal/cluster/ownership"
	"github.com/murmurate/murmurate/limiter"
)

// A node that returns with its disk has most durable counters already. So before a batch of
// snapshots, the owner asks the receiver for an inventory: a hash of each counter that it has
// stored. A snapshot then leaves out the counters that match, and names their places in the
// inventory. The receiver keeps what it has listed until then, so its journal may change meanwhile.

const (
	// minInventory is how many durable counters a partition needs to be worth the round trip.
	minInventory = 8
	// An inventory ends with the partition that brings it to inventoryCounters, and has at
	// most maxListed counters of each.
	inventoryCounters = 2 * batchCounters
	maxListed         = 1 << 16

	hashBytes = 8
)

// inventoryRequest asks for an inventory. It replaces the sender's earlier ones.
type inventoryRequest struct {
	Number     uint64
	Partitions []int
}

// listedMarks names counters of an inventory.
type listedMarks struct {
	// Number is that of the request.
	Number uint64
	// Bits has a bit for each hash of the partition, the lowest first.
	Bits []byte
}

// peerInventory is what an owner knows of a receiver's disk.
type peerInventory struct {
	number uint64
	asking bool
	// hashes has an entry for each partition that the receiver has listed and not been sent yet.
	hashes map[int][]byte
}

// ownInventory is what a node has last listed for an owner.
type ownInventory struct {
	number uint64
	marks  map[int][]mark
}

func (m *mark) hash() uint64 {
	b := make([]byte, 0, 5*8+1)
	for _, field := range [...]uint64{m.ID.Subject.Hi, m.ID.Subject.Lo, m.ID.Tag, uint64(m.Used), uint64(m.End)} {
		b = binary.LittleEndian.AppendUint64(b, field)
	}
	return xxhash.Sum64(append(b, byte(m.ID.Algorithm)))
}

// snapshotOf returns the partition of a snapshot that may have durable counters.
func snapshotOf(m *ownership.Message) (partition int, is bool) {
	snapshot, is := m.Body.(ownership.Snapshot)
	return snapshot.Partition, is && m.Scope == ownership.Primary
}

// awaitsInventory reports whether the next deferred message must wait for an inventory. It asks
// for one once the last batch is delivered, because a request makes the receiver forget its previous inventory.
func (d *Driver) awaitsInventory(s *stream, l *link, room int) bool {
	p, is := snapshotOf(s.deferred[0])
	if _, known := s.inventory.hashes[p]; !is || known || d.o.Journal == nil || !d.can(s, canListInventory) {
		return false
	}
	if s.inventory.asking {
		return true
	}
	if len(d.o.Journal.In(p)) < minInventory {
		return false
	}
	if s.lastBatch == nil || len(s.queue) == 0 || s.queue[0].number > s.lastBatch.number {
		d.askInventory(s, l, s.deferred[:min(room, len(s.deferred))])
	}
	return true
}

// askInventory asks about the snapshots among messages. If that fails, they are sent whole.
func (d *Driver) askInventory(s *stream, l *link, messages []*ownership.Message) {
	d.requests++
	request := &inventoryRequest{Number: d.requests}
	for _, m := range messages {
		if p, is := snapshotOf(m); is {
			request.Partitions = append(request.Partitions, p)
		}
	}
	s.inventory = peerInventory{number: request.Number, asking: true}
	d.exchange(l.peer, header{To: s.to, Inventory: request}, nil, parcelTimeout, func(a *answer) {
		if s.inventory.number != request.Number {
			return
		}
		lists := make([][]byte, len(request.Partitions))
		if a != nil && len(a.Inventory) > 0 && len(a.Inventory) <= len(lists) {
			lists = a.Inventory
		}
		s.inventory.asking, s.inventory.hashes = false, make(map[int][]byte, len(lists))
		for i, hashes := range lists {
			s.inventory.hashes[request.Partitions[i]] = hashes
		}
	})
}

// list returns the hashes of the first partitions of a request, and keeps their marks.
func (inv *ownInventory) list(j Journal, request *inventoryRequest) (lists [][]byte) {
	if j == nil || request.Number <= inv.number {
		return nil
	}
	*inv = ownInventory{request.Number, make(map[int][]mark)}
	counters := 0
	for _, p := range request.Partitions {
		ids := j.In(p)
		var hashes []byte
		var marks []mark
		for _, id := range ids[:min(len(ids), maxListed)] {
			m := mark{id, storedRecord(j, id)}
			marks, hashes = append(marks, m), binary.LittleEndian.AppendUint64(hashes, m.hash())
		}
		inv.marks[p], lists = marks, append(lists, hashes)
		if counters += len(marks); counters >= inventoryCounters {
			break
		}
	}
	return lists
}

// omit takes out of a snapshot the durable counters that the receiver has listed, and returns
// their IDs. A counter with reserved units stays: the receiver has its mark, but not its lower count.
func (inv *peerInventory) omit(counters *payload, table *limiter.Table) (omitted []limiter.CounterID) {
	hashes := inv.hashes[counters.Partition]
	delete(inv.hashes, counters.Partition)
	places := make(map[uint64]int, len(hashes)/hashBytes)
	for i := range len(hashes) / hashBytes {
		places[binary.LittleEndian.Uint64(hashes[i*hashBytes:])] = i
	}
	if len(places) == 0 {
		return nil
	}
	listed, changed := &listedMarks{inv.number, make([]byte, len(hashes)/hashBytes/8+1)}, counters.Durable[:0]
	for _, m := range counters.Durable {
		if i, ok := places[m.hash()]; ok && (m.ID.IsCallRecord() || table.Window(m.ID) == m.Window) {
			listed.Bits[i/8] |= 1 << (i % 8)
			omitted = append(omitted, m.ID)
		} else {
			changed = append(changed, m)
		}
	}
	counters.Durable, counters.Listed = changed, listed
	return omitted
}

// complete adds to a snapshot the marks that the owner has left out. It reports false if this
// node has not listed them.
func (inv *ownInventory) complete(counters *payload) bool {
	marks, ok := inv.marks[counters.Partition]
	delete(inv.marks, counters.Partition)
	bits := counters.Listed.Bits
	if !ok || counters.Listed.Number != inv.number || len(bits) != len(marks)/8+1 {
		return false
	}
	for i, m := range marks {
		if bits[i/8]&(1<<(i%8)) != 0 {
			counters.Durable = append(counters.Durable, m)
			counters.omitted = append(counters.omitted, limiter.WindowCount{ID: m.ID, Window: m.Window})
		}
	}
	return true
}
