package replay

import (
	"iter"
	"math"
	"math/bits"

	"github.com/cespare/xxhash/v2"
)

// A replay has one or two sides: the configuration, and the one it is compared against.
const sides = 2

// clientID is a client's key, and a hash of it that is not 0.
type clientID struct {
	key  string
	hash uint64
}

func newClientID(key string) clientID { return clientID{key, max(xxhash.Sum64String(key), 1)} }

// client is what is kept of every client. It has no key, since most are never shown.
type client struct {
	hash     uint64 // of the key; 0 marks a free slot
	requests [sides]uint32
	denials  uint32      // the first of its denial records, from 1; 0: none
	refused  [sides]bool // the side denied one of its requests, under whatever key
}

// keyRef is the place of a key in clientTable.keys.
type keyRef struct {
	chunk          uint32
	offset, length uint16
}

// denialRecord sums up the denials of one client by one policy. It has no pointers, so that
// the garbage collector need not look at a million of them.
type denialRecord struct {
	key         keyRef
	first, last int64  // Unix seconds
	next        uint32 // the client's next record, as in client.denials
	policy      uint32
	// requests counts a request only for the first of the policies that denied it under
	// this key, so that a client's records add up. changed is how many of those the other
	// side admitted.
	requests, changed uint32
	side              uint8
	shadow            bool
}

const (
	clientShards = 256
	recordChunk  = 4096
	keyChunk     = math.MaxUint16
)

// clientTable holds every client in about 30 bytes, half of what a map takes. It is a
// hash table with linear probing, in shards that grow separately and in small steps.
//
// Clients are told apart by 64 bits of hash. Among ten million, the chance that two are
// reported as one is 3 in a million. Decisions do not depend on it.
type clientTable struct {
	shards  [clientShards]clientShard
	records [][]denialRecord // in chunks, so that growing copies nothing
	keys    [][]byte         // of the clients that were denied, also in chunks
	fetched uint64           // keeps the reads of prefetch from being optimized away
}

type clientShard struct {
	slots []client
	used  int
}

// prefetch reads the slot where the search for hash begins. Unlike searches, many such
// reads in a row wait for memory at the same time.
func (t *clientTable) prefetch(hash uint64) {
	if s := &t.shards[hash%clientShards]; len(s.slots) > 0 {
		t.fetched += s.slots[s.home(hash)].hash
	}
}

// get returns the client with the given hash, adding it if needed. The pointer is valid until
// the next call.
func (t *clientTable) get(hash uint64) *client {
	s := &t.shards[hash%clientShards]
	if s.used >= len(s.slots)*7/8 {
		s.grow()
	}
	c := s.find(hash)
	if c.hash == 0 {
		c.hash = hash
		s.used++
	}
	return c
}

func (s *clientShard) home(hash uint64) uint64 {
	i, _ := bits.Mul64(hash, uint64(len(s.slots)))
	return i
}

// find returns the slot that has hash, or else the free one where it belongs.
func (s *clientShard) find(hash uint64) *client {
	for i := s.home(hash); ; i++ {
		if i == uint64(len(s.slots)) {
			i = 0
		}
		if c := &s.slots[i]; c.hash == hash || c.hash == 0 {
			return c
		}
	}
}

func (s *clientShard) grow() {
	old := s.slots
	s.slots = make([]client, len(old)+len(old)/4+8)
	for _, c := range old {
		if c.hash != 0 {
			*s.find(c.hash) = c
		}
	}
}

func (t *clientTable) all() iter.Seq[*client] {
	return func(yield func(*client) bool) {
		for i := range t.shards {
			for j := range t.shards[i].slots {
				if c := &t.shards[i].slots[j]; c.hash != 0 && !yield(c) {
					return
				}
			}
		}
	}
}

func (t *clientTable) denialsOf(c *client) iter.Seq[*denialRecord] {
	return func(yield func(*denialRecord) bool) {
		for n := c.denials; n != 0; {
			r := &t.records[(n-1)/recordChunk][(n-1)%recordChunk]
			if !yield(r) {
				return
			}
			n = r.next
		}
	}
}

// record returns c's record with the side, policy and mode of like. If there is none, it adds like.
func (t *clientTable) record(c *client, key string, like *denialRecord) *denialRecord {
	for r := range t.denialsOf(c) {
		if r.side == like.side && r.policy == like.policy && r.shadow == like.shadow {
			return r
		}
		like.key = r.key
	}
	if c.denials == 0 {
		like.key = t.addKey(key)
	}
	last := len(t.records) - 1
	if last < 0 || len(t.records[last]) == recordChunk {
		t.records = append(t.records, make([]denialRecord, 0, recordChunk))
		last++
	}
	t.records[last] = append(t.records[last], *like)
	n := len(t.records[last])
	r := &t.records[last][n-1]
	r.next = c.denials
	c.denials = uint32(last*recordChunk + n) // 2^32 records would take 200 GB
	return r
}

// addKey stores a key, which has at most policy.MaxKeyBytes.
func (t *clientTable) addKey(key string) keyRef {
	last := len(t.keys) - 1
	if last < 0 || len(t.keys[last])+len(key) > keyChunk {
		t.keys = append(t.keys, make([]byte, 0, keyChunk))
		last++
	}
	ref := keyRef{uint32(last), uint16(len(t.keys[last])), uint16(len(key))}
	t.keys[last] = append(t.keys[last], key...)
	return ref
}

func (t *clientTable) key(ref keyRef) Text { return Text(t.keys[ref.chunk][ref.offset:][:ref.length]) }

// increment stops at the largest value.
func increment(n *uint32) {
	if *n < math.MaxUint32 {
		*n++
	}
}
