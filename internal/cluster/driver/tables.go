package driver

import (
	"github.com/murmurate/murmurate/internal/cluster/ownership"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/ring"
)

// tables are the counters of one scope. Only a partition that the node owns is open in
// owned, or one that it owned when it lost its lease.
//
// The states that these methods move come from a table, so the next one accepts them.
type tables struct {
	owned *limiter.Table
	// replicas and strays are made when they are first needed.
	replicas, strays *limiter.Table
	tracking         bool
	partitions       [ring.Partitions]holding

	// in lags while a partition has a backlog. It is apart from holding so that it stays in the CPU
	// cache: a replica reads it for every change.
	in [ring.Partitions]location
	// lastChange is the number of the last change that a copy has sent, or has applied without a gap.
	// A new owner goes on from there.
	lastChange [ring.Partitions]uint64
	// repairs has the replicas that wait for a full copy.
	repairs map[int]repair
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

// tables returns a scope's tables, creating them if necessary.
func (d *Driver) tables(s ownership.Scope) *tables {
	if d.scopes[s] == nil {
		d.scopes[s] = &tables{owned: limiter.NewTable(d.o.Table.Options()), tracking: true}
	}
	return d.scopes[s]
}

func (t *tables) spare(table **limiter.Table) *limiter.Table {
	if *table == nil {
		*table = limiter.NewTable(limiter.TableOptions{MaxKeys: t.owned.Options().MaxKeys, Partitions: ring.Partitions, Closed: true})
	}
	return *table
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
func (t *tables) ownedPerBatch() int {
	counters := t.owned.Len()
	partitions := 0
	if counters <= batchCounters {
		return ring.Partitions
	}
	for p := range t.partitions {
		if t.in[p] == inOwned {
			partitions++
		}
	}
	return partitions * batchCounters / counters
}

func (t *tables) track(on bool) {
	if on != t.tracking {
		t.tracking = on
		t.owned.Track(on)
	}
}

// restore sorts the counters of the last run, which are in owned, by their stored headers.
// Those without a header become strays. It returns all strays.
func (t *tables) restore(now limiter.Instant, stored *storedState, remains []int) (strays []ownership.Stray) {
	for _, c := range stored.Copies {
		c.Role = ownership.Replica
		t.partitions[c.Partition] = holding{copy: c}
		t.in[c.Partition] = inOwned
	}
	for i, s := range stored.Strays {
		t.partitions[s.Partition].stray = &stored.Strays[i]
	}
	for _, p := range remains {
		if p >= 0 && p < ring.Partitions && t.partitions[p].stray == nil && t.in[p] == nowhere {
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
			t.addStray(now, p, t.owned.State(now, p))
		} else {
			t.addStray(now, p, t.owned.Withdraw(now, p))
		}
	}
	return strays
}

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

// store replaces the copy of a closed partition with a whole state, or updates it with changes.
func (t *tables) store(now limiter.Instant, p int, at location, state []byte) error {
	t.move(now, p, at)
	err := t.copyTable(p).Update(now, p, state)
	if at == inOwned && t.tracking {
		t.owned.Copy(now, p) // these are no changes for the replicas
	}
	return err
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

// merge adds a state to a copy in owned, unless it is nil. It leaves the partition open or closed.
func (t *tables) merge(now limiter.Instant, p int, state []byte) error {
	if state == nil {
		return nil
	}
	if t.owned.Has(p) {
		return t.owned.Deposit(now, p, state)
	}
	scratch := limiter.NewTable(limiter.TableOptions{MaxKeys: 1, Partitions: ring.Partitions, Closed: true})
	_ = scratch.Deposit(now, p, t.withdraw(now, p))
	err := scratch.Deposit(now, p, state)
	_ = t.store(now, p, inOwned, scratch.Withdraw(now, p))
	return err
}
