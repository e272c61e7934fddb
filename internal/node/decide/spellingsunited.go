package decide

import (
	"hash/maphash"
	"math/bits"
	"net/netip"
	"sync/atomic"
	"time"
)

// firstRound is how long a node relies on having looked at a key, at first. Usage can still reach another spelling
// later, from a share or from a node that returns. That becomes ever less likely, so each round is as long as all
// earlier ones together.
const firstRound = 10 * time.Minute

// SpellingKey is a client as one check names it.
type SpellingKey struct {
	Policy, Counted string
	// Written is the key that the check gave, and Address is its client's. Either may be zero.
	Written string
	Address netip.Addr
}

// SpellingMark stands for a Key in the current round. It is never zero.
type SpellingMark uint64

var seed = maphash.MakeSeed()

// MarkOf returns the mark of k. Take it before looking at the key, so that a change meanwhile makes it void.
func (t *Spellings) MarkOf(k *SpellingKey) SpellingMark {
	round := int64(bits.Len64(uint64(t.Age() / firstRound)))
	hash := maphash.Comparable(seed, [3]int64{t.separate.Load(), round, t.forgotten.Load()})
	for _, text := range [...]string{k.Policy, k.Counted, k.Written} {
		hash = bits.RotateLeft64(hash, 17) ^ maphash.String(seed, text)
	}
	hash ^= maphash.Comparable(seed, k.Address.As16())
	return SpellingMark(max(hash, 1))
}

// IsUnited reports whether SetUnited was called for m. It may have forgotten that, if there are very many keys.
func (t *Spellings) IsUnited(m SpellingMark) bool {
	set := t.united.Load()
	if set == nil {
		return false
	}
	bucket := set.bucketOf(m)
	for i := range bucket {
		if bucket[i].Load() == uint64(m) {
			return true
		}
	}
	return false
}

// SetUnited records that no other spelling of m's key has a count.
func (t *Spellings) SetUnited(m SpellingMark) {
	if t.united.Load() == nil {
		t.united.CompareAndSwap(nil, new(keySet))
	}

	// The oldest mark drops out. Two calls at once can lose another, whose key is then looked at again.
	bucket := t.united.Load().bucketOf(m)
	moving := uint64(m)
	for i := range bucket {
		moving = bucket[i].Swap(moving)
	}
}

// ForgetUnited makes all marks void.
func (t *Spellings) ForgetUnited() { t.forgotten.Add(1) }

// keySet has the marks of up to half a million keys, in 4 MiB.
type keySet [1 << 16][8]atomic.Uint64

func (s *keySet) bucketOf(m SpellingMark) *[8]atomic.Uint64 { return &s[uint64(m)%uint64(len(s))] }
