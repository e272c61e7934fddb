package denials

import (
	"sync"
	"time"
)

const (
	shardsPerTable  = 8
	bucketsPerShard = 128
	batchSize       = 32
)

// denial is one denial.
type denial struct {
	key  Key
	kind Kind
	call Call // only At is set if it asked nothing of the limits
}

func (d *denial) second() uint32 { return uint32(d.call.At / int64(time.Second)) }

// shard is a group of buckets under one lock. Each bucket is allocated by its first denial.
//
// Buckets are seldom in the processor's cache, and waiting for one would make a check a third slower. So denials
// are added in batches, whose buckets are fetched together. Whoever reads a bucket must call flushLocked first.
type shard struct {
	mu      sync.Mutex
	pending []denial
	charges []Charge // the memory for the calls of pending
	fetched int64    // keeps the compiler from dropping the reads that fetch buckets
	buckets [bucketsPerShard]*bucket
}

func bucketIndex(k *Key) uint64 { return k.Fingerprint.Lo / shardsPerTable % bucketsPerShard }

func (s *shard) add(k *Key, kind Kind, tier string, charges []Charge, at int64) {
	s.mu.Lock()
	s.pending = append(s.pending, denial{})
	d := &s.pending[len(s.pending)-1] // filled in place, because a copy measurably slows a check
	d.key = *k
	d.kind = kind
	d.call.At = at
	d.call.Tier = tier
	start := len(s.charges)
	s.charges = append(s.charges, charges...)
	d.call.Charges = s.charges[start:]
	if len(s.pending) == batchSize {
		s.flushLocked()
	}
	s.mu.Unlock()
}

func (s *shard) flushLocked() {
	for i := range s.pending {
		index := bucketIndex(&s.pending[i].key)
		if s.buckets[index] == nil {
			s.buckets[index] = new(bucket)
		}
		s.fetched += s.buckets[index].fetch(s.pending[i].second())
	}
	for i := range s.pending {
		d := &s.pending[i]
		s.buckets[bucketIndex(&d.key)].add(d)
	}
	clear(s.pending) // or a fingerprint could outlast its erasure
	s.pending = s.pending[:0]
	s.charges = s.charges[:0]
}

// withBucket calls use with the bucket of k, if that exists.
func (s *shard) withBucket(k *Key, use func(*bucket)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.flushLocked()
	if b := s.buckets[bucketIndex(k)]; b != nil {
		use(b)
	}
}

// sweep deletes the series that ended before oldest.
func (s *shard) sweep(oldest int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.flushLocked()
	for _, b := range &s.buckets {
		if b != nil {
			b.sweep(oldest)
		}
	}
}
