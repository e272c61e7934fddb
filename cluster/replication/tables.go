package replication

import (
	"slices"

	"github.com/murmurate/murmurate/cluster/ownership"
	"github.com/murmurate/murmurate/limiter"
)

// tables are the counters of one scope. Only a partition that the node owns is open in
// owned, or one that it owned when it lost its lease.
//
// The methods ignore the error of storing a state that comes from another table, because such a state
// is always valid.
//
// Invariants, for each partition without a backlog:
//   - If its copy is inReplicas, the table replicas exists.
//   - If hasStray is set, the table strays exists.
//   - If hasStray or imported is set, the partition has a stray header.
type tables struct {
	owned *limiter.Table
	// These are made when they are first needed. scratch is empty, except during a merge.
	replicas, strays, scratch *limiter.Table
	tracking                  bool // whether owned records its changes
	partitions                []holding
	// fromCheckpoint is set in a provisional scope that began with a restored copy; see lineage.
	fromCheckpoint bool

	// in says which table has each copy. It lags while a partition has a backlog. It is separate from
	// holding so that it stays in the CPU cache: a replica reads it for every change.
	in []location
	// lastChange is the number of the last change that a copy has sent, or has applied without a gap.
	// A new owner goes on from there.
	lastChange []uint64
	// repairs has the replicas that wait for a full copy.
	repairs map[int]repair
}

// newTables returns the tables of a scope that has no copies. replicas may be nil.
func newTables(partitions int, owned, replicas *limiter.Table) *tables {
	return &tables{
		owned:      owned,
		replicas:   replicas,
		tracking:   true,
		partitions: make([]holding, partitions),
		in:         make([]location, partitions),
		lastChange: make([]uint64, partitions),
	}
}

// holding is what a node has of one partition.
type holding struct {
	// copy and stray are the machine's latest headers.
	copy  ownership.Copy
	stray *ownership.Stray
	// hasStray describes the tables, which lag while the partition has a backlog.
	hasStray bool
	// imported is set if the stray is from the other scope, and this node has not been the owner since.
	imported bool
}

// location says which table has a copy.
type location uint8

const (
	nowhere location = iota
	inOwned
	inReplicas
)

// spare returns *table, and first creates it, with all partitions closed, if it is nil.
func (t *tables) spare(table **limiter.Table) *limiter.Table {
	if *table == nil {
		*table = t.newClosedTable(t.owned.Options().MaxKeys)
	}
	return *table
}

func (t *tables) newClosedTable(maxKeys int) *limiter.Table {
	return limiter.NewNodeTable(limiter.TableOptions{MaxKeys: maxKeys, Partitions: len(t.partitions), Closed: true})
}

// copyTable returns the table that has the copy of a partition. Without a copy, the
// partition is empty there.
func (t *tables) copyTable(p int) *limiter.Table {
	if t.in[p] == inReplicas {
		return t.replicas
	}
	return t.owned
}

// ownedPerBatch returns how many of the partitions in owned have about batchCounters counters.
func (t *tables) ownedPerBatch(batchCounters int) int {
	counters := t.owned.Len()
	partitions := 0
	if counters <= batchCounters {
		return len(t.partitions)
	}
	for p := range t.partitions {
		if t.in[p] == inOwned {
			partitions++
		}
	}
	return partitions * batchCounters / counters
}

// track turns the recording of changes in owned on or off.
func (t *tables) track(on bool) {
	if on != t.tracking {
		t.tracking = on
		t.owned.Track(on)
	}
}

// restore divides the counters of the last run, which are all in owned, into copies and strays according
// to their stored headers. Those without a header become strays. It returns all strays.
func (t *tables) restore(now limiter.Instant, stored *storedState, remains []int) (strays []ownership.Stray) {
	for _, c := range stored.Copies {
		c.Role = ownership.Replica // a restarted node owns nothing until recovery has chosen the owners
		t.partitions[c.Partition] = holding{copy: c}
		t.in[c.Partition] = inOwned
	}

	for i, s := range stored.Strays {
		t.partitions[s.Partition].stray = &stored.Strays[i]
	}
	for _, p := range remains {
		exists := p >= 0 && p < len(t.partitions)
		if exists && t.partitions[p].stray == nil && t.in[p] == nowhere {
			t.partitions[p].stray = &ownership.Stray{Partition: p, Foreign: true}
		}
	}

	for p := range t.partitions {
		h := &t.partitions[p]
		if h.stray == nil {
			continue
		}
		strays = append(strays, *h.stray)
		if t.in[p] == inOwned {
			// The copy and the stray were saved as one set of counters, so both start from it.
			t.addStray(now, p, t.owned.State(now, p))
		} else {
			t.addStray(now, p, t.owned.Withdraw(now, p))
		}
	}
	return strays
}

// addStray merges a state into a partition's stray.
func (t *tables) addStray(now limiter.Instant, p int, state []byte) {
	_ = t.spare(&t.strays).Deposit(now, p, state)
	t.partitions[p].hasStray = true
}

// strayState returns the counters of a partition's stray.
func (t *tables) strayState(now limiter.Instant, p int) []byte {
	return t.spare(&t.strays).State(now, p)
}

// withdraw removes the copy of a partition and returns it.
func (t *tables) withdraw(now limiter.Instant, p int) []byte {
	state := t.copyTable(p).Withdraw(now, p)
	t.in[p] = nowhere
	return state
}

// discard removes the copy of a partition.
func (t *tables) discard(p int) {
	t.copyTable(p).Discard(p)
	t.in[p] = nowhere
}

// store replaces the copy of a closed partition with a whole state.
func (t *tables) store(now limiter.Instant, p int, at location, state []byte) error {
	t.move(now, p, at)
	return t.copyTable(p).Update(now, p, state)
}

// move brings the copy of a closed partition into a table.
func (t *tables) move(now limiter.Instant, p int, to location) {
	if to == inReplicas {
		t.spare(&t.replicas)
	}
	if t.in[p] == nowhere || t.in[p] == to {
		t.in[p] = to
		return
	}
	_ = t.store(now, p, to, t.withdraw(now, p))
}

// export adds the copy and the stray of a partition to another scope's stray.
func (t *tables) export(now limiter.Instant, p int, to *tables) {
	h := &t.partitions[p]
	if t.in[p] != nowhere {
		to.addStray(now, p, t.copyTable(p).State(now, p))
	}
	if h.hasStray {
		to.addStray(now, p, t.strayState(now, p))
	}
}

// merge adds a state, which may be nil, to a copy in owned. A closed partition stays closed.
func (t *tables) merge(now limiter.Instant, p int, state []byte) error {
	if state == nil {
		return nil
	}
	if t.owned.Has(p) {
		return t.owned.Deposit(now, p, state)
	}

	// Deposit opens a partition, and checks would then use it too early. So merge in a scratch table.
	if t.scratch == nil {
		t.scratch = t.newClosedTable(1) // Deposit ignores the bound on keys
	}
	scratch := t.scratch
	_ = scratch.Deposit(now, p, t.withdraw(now, p))
	err := scratch.Deposit(now, p, state)
	_ = t.store(now, p, inOwned, scratch.Withdraw(now, p))
	return err
}

// hasReplicas reports whether any partition is in t.replicas.
func (t *tables) hasReplicas() bool { return slices.Contains(t.in, inReplicas) }

// hasStrays reports whether any partition is in t.strays.
func (t *tables) hasStrays() bool {
	for p := range t.partitions {
		if t.partitions[p].hasStray {
			return true
		}
	}
	return false
}

func hasCounters(t *limiter.Table) bool { return !t.Empty() }
