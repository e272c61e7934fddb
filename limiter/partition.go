package limiter

import (
	"math/bits"
	"sync/atomic"
)

// DefaultPartitions is the Partitions of a table that does not say.
const DefaultPartitions = 1 << 12

// partitions are the pieces in which a table can be handed over. All counters
// of one are in one shard, whose lock is held by whoever opens or closes it.
type partitions struct {
	count uint
	open  []atomic.Uint64 // one bit for each
}

func newPartitions(o TableOptions) partitions {
	p := partitions{count: DefaultPartitions}
	if o.Partitions > 0 {
		p.count = uint(o.Partitions)
	}
	p.open = make([]atomic.Uint64, (p.count+63)/64)
	for i := range p.count {
		if !o.Closed {
			p.set(i, true)
		}
	}
	return p
}

func (p *partitions) len() int { return int(p.count) }

// of is the partition of a subject with the given Lo.
func (p *partitions) of(lo uint64) uint {
	partition, _ := bits.Mul64(pointOf(lo), uint64(p.count))
	return uint(partition)
}

// holding tells the subjects of a partition, by their Lo, from others.
func (p *partitions) matcher(partition int) func(lo uint64) bool {
	return func(lo uint64) bool { return p.of(lo) == uint(partition) }
}

// exists reports whether the table has such a partition.
func (p *partitions) exists(partition int) bool { return partition >= 0 && partition < p.len() }

func (p *partitions) isOpen(partition uint) bool {
	return p.open[partition/64].Load()>>(partition%64)&1 != 0
}

func (p *partitions) set(partition uint, open bool) {
	if bit := uint64(1) << (partition % 64); open {
		p.open[partition/64].Or(bit)
	} else {
		p.open[partition/64].And(^bit)
	}
}

// Has reports whether a partition is open, so that calls on its subjects are
// decided here. It takes no lock: the answer can be out of date at once, and
// only that of [Table.Do] counts.
func (t *Table) Has(partition int) bool {
	return t.partitions.exists(partition) && t.partitions.isOpen(uint(partition))
}

// Open opens a partition with what is there, usually nothing.
func (t *Table) Open(partition int) { t.setOpen(partition, true) }

// Close closes a partition and leaves there what it has.
func (t *Table) Close(partition int) { t.setOpen(partition, false) }

func (t *Table) setOpen(partition int, open bool) {
	if !t.partitions.exists(partition) {
		return
	}
	s := t.shard(uint(partition))
	s.mu.Lock()
	defer s.mu.Unlock()
	t.partitions.set(uint(partition), open)
}
