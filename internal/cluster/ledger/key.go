package ledger

import (
	"cmp"
	"math/bits"

	"github.com/cespare/xxhash/v2"

	"github.com/murmurate/murmurate/limiter"
)

// Key identifies an entry. Its Algorithm is the entry's kind, and its Subject.Lo determines the partition.
type Key = limiter.CounterID

// hashOf returns a hash that is the same on all nodes and in all releases.
func hashOf(numbers ...uint64) uint64 {
	var buf [64]byte
	return xxhash.Sum64(appendFields(buf[:0], numbers...))
}

func (m *Machine) partitionOf(s limiter.Subject) int {
	p, _ := bits.Mul64(s.Point(), uint64(len(m.holdings)))
	return int(p)
}

// partitionKey returns the key of an entry that belongs to a whole partition.
func (m *Machine) partitionKey(p int, kind limiter.Algorithm, tag uint64) Key {
	const inverseOfPoint = 0xf1de83e19937733d // undoes the multiplication in Subject.Point
	middle, _ := bits.Div64(uint64(p), 1<<63, uint64(len(m.holdings)))
	return Key{Subject: limiter.Subject{Lo: middle * inverseOfPoint}, Tag: tag, Algorithm: kind}
}

// keyLimit identifies a counter as far as a receipt's entry does.
type keyLimit struct{ lo, tag uint64 }

func limitOf(key Key) keyLimit { return keyLimit{key.Subject.Lo, key.Tag} }

// periodID identifies a period of a key's limit, whether it is in a counter or in a usage entry.
type periodID struct {
	keyLimit
	end int64
}

func (id periodID) compare(other periodID) int {
	return cmp.Or(cmp.Compare(id.lo, other.lo), cmp.Compare(id.tag, other.tag), cmp.Compare(id.end, other.end))
}
