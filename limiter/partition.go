package limiter

import (
	"math/bits"
	"sync/atomic"
)

// DefaultPartitions is the default for [TableOptions.Partitions].
const DefaultPartitions = 1 << 12

// partitions maps subjects to partitions and tracks which partitions are open. A partition
// lies within one shard, whose lock must be held to open or close it.
type partitions struct {
	count uint
	open  []atomic.Uint64 // one bit per partition
}

func newPartitions(o TableOptions) partitions {
	p := partitions{count: DefaultPartitions}
	if o.Partitions > 0 {
		p.count = uint(o.Partitions)
	}
	p.open = make([]atomic.Uint64, (p.count+63)/64)

	if !o.Closed {
		for i := range p.count {
			p.set(i, true)
		}
	}
	return p
}

func (p *partitions) len() int { return int(p.count) }

// of returns the partition of a subject with the given Lo.
func (p *partitions) of(lo uint64) uint {
	// The high word of the product is point * count / 2^64, which divides the points evenly.
	partition, _ := bits.Mul64(pointOf(lo), uint64(p.count))
	return uint(partition)
}

// matcher returns a function that reports whether a Subject.Lo belongs to the partition.
func (p *partitions) matcher(partition int) func(lo uint64) bool {
	return func(lo uint64) bool { return p.of(lo) == uint(partition) }
}

// exists reports whether the table has such a partition.
func (p *partitions) exists(partition int) bool { return partition >= 0 && partition < p.len() }

func (p *partitions) isOpen(partition uint) bool {
	return p.open[partition/64].Load()>>(partition%64)&1 != 0
}

// anyOpen reports whether at least one partition is open.
func (p *partitions) anyOpen() bool {
	for i := range p.open {
		if p.open[i].Load() != 0 {
			return true
		}
	}
	return false
}

// set marks a partition as open or closed.
func (p *partitions) set(partition uint, open bool) {
	bit := uint64(1) << (partition % 64)
	if open {
		p.open[partition/64].Or(bit)
	} else {
		p.open[partition/64].And(^bit)
	}
}

// Has reports whether a partition is open, so that this table decides its calls. It takes
// no lock, so a later [Table.Do] may still return [ErrElsewhere].
func (t *Table) Has(partition int) bool {
	return t.partitions.exists(partition) && t.partitions.isOpen(uint(partition))
}

// Open makes the table accept calls for a partition, using any counters that it already has.
func (t *Table) Open(partition int) { t.setOpen(partition, true) }

// Close makes calls for a partition fail with [ErrElsewhere]. It keeps the counters.
func (t *Table) Close(partition int) { t.setOpen(partition, false) }

// setOpen opens or closes a partition under its shard's lock.
func (t *Table) setOpen(partition int, open bool) {
	if !t.partitions.exists(partition) {
		return
	}
	s := t.shard(uint(partition))
	s.mu.Lock()
	defer s.mu.Unlock()
	t.partitions.set(uint(partition), open)
}
