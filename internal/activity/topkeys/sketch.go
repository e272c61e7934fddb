package topkeys

import (
	"encoding/binary"
	"math/bits"
	"slices"
	"sync"
	"sync/atomic"
	"unicode/utf8"

	"github.com/murmurate/murmurate/limiter"
)

const (
	bucketBits = 8
	// ways is the number of keys in a bucket.
	ways = 16
	// capacity is the number of keys that a sketch holds, 4,096. In a flood, a key with less than
	// 1/capacity of the checks may be missing.
	capacity = ways << bucketBits

	// MaxKeyBytes is how much of a revealed key is kept.
	MaxKeyBytes = 128
)

// sketch counts keys for one time slice. The zero value is empty. It is safe for concurrent use.
type sketch [1 << bucketBits]bucket

// bucket is a Space-Saving sketch of the fingerprints with one prefix.
type bucket struct {
	mu sync.Mutex
	// floor is the count of the key that was evicted last. No absent key has had more.
	floor uint32
	// lowest has a bit for each cell that is known to have the lowest count.
	lowest uint16
	tags   [ways]byte   // a byte of each fingerprint
	counts [ways]uint32 // upper bounds; 0 marks a free cell
	cells  [ways]cell
	texts  [ways]cellText
}

// cell is what every check of a key writes. It is kept small, because it is seldom in the CPU cache.
type cell struct {
	fingerprint limiter.Subject
	policy      string
	shadow      bool
	// hasText is set unless the cellText with the same index is empty.
	hasText bool
	// inherited is the part of the count that the key took over from the one it evicted.
	inherited uint32
	// first and last are Unix times.
	first, last uint32
}

func (s *cell) id() identity {
	return identity{Fingerprint: s.fingerprint, Policy: s.policy, Shadow: s.shadow}
}

// cellText is the rest of a cell, which only denials, inline limits and revealed keys need.
type cellText struct {
	// text is the inline name, of nameBytes, and then the key if it is revealed. Its memory is
	// reused, so a flood of new keys allocates nothing.
	nameBytes uint8
	truncated bool
	text      []byte
	limit     string
}

// add counts c under id, at the Unix time now. reveal is read under the lock, so that no key
// is stored after forgetKeys has passed.
func (s *sketch) add(id *identity, c *Check, now int64, reveal *atomic.Bool) {
	b := &s[id.Fingerprint.Hi>>(64-bucketBits)]
	tag := byte(id.Fingerprint.Hi)
	b.mu.Lock()
	i := b.find(tag, id)
	if i < 0 {
		i = b.victim()
		b.floor = b.counts[i]
		b.tags[i] = tag
		b.resetCell(i, id, c.InlineName, now)
	}
	b.counts[i]++
	b.lowest &^= 1 << i
	cell := &b.cells[i]
	cell.last = uint32(now)

	if revealed := reveal.Load(); revealed || cell.hasText || c.Limit != "" {
		cell.hasText = true
		t := &b.texts[i]
		t.limit = c.Limit
		if revealed && len(t.text) == int(t.nameBytes) {
			t.setKey(c.Key)
		}
	}
	b.mu.Unlock()
}

// find returns the cell of id, or -1. It compares eight tags at once, as a Swiss table does:
// matches has the top bit of every byte that is equal, and rarely of another.
func (b *bucket) find(tag byte, id *identity) int {
	const ones, tops = 0x0101010101010101, 0x8080808080808080
	for first := 0; first < ways; first += 8 {
		diff := binary.LittleEndian.Uint64(b.tags[first:]) ^ ones*uint64(tag)
		for matches := (diff - ones) &^ diff & tops; matches != 0; matches &= matches - 1 {
			if i := first + bits.TrailingZeros64(matches)/8; b.cells[i].id() == *id {
				return i
			}
		}
	}
	return -1
}

// victim returns a cell with the lowest count. Light keys tie, so one scan serves many calls.
func (b *bucket) victim() int {
	if b.lowest == 0 {
		least := slices.Min(b.counts[:])
		for i, count := range &b.counts {
			if count == least {
				b.lowest |= 1 << i
			}
		}
	}
	return bits.TrailingZeros16(b.lowest)
}

// resetCell gives cell i to a new key.
func (b *bucket) resetCell(i int, id *identity, inlineName string, now int64) {
	s := &b.cells[i]
	if s.hasText || inlineName != "" {
		t := &b.texts[i]
		t.text = append(t.text[:0], inlineName...)
		t.nameBytes = uint8(len(inlineName)) // a valid name has at most 64 bytes
		t.truncated = false
		t.limit = ""
	}
	s.fingerprint = id.Fingerprint
	s.policy = id.Policy
	s.shadow = id.Shadow
	s.hasText = inlineName != ""
	s.inherited = b.floor
	s.first = uint32(now)
}

// setKey copies key, cut at the start of a character if it is too long.
func (s *cellText) setKey(key string) {
	s.truncated = len(key) > MaxKeyBytes
	if s.truncated {
		end := MaxKeyBytes
		for end > MaxKeyBytes-utf8.UTFMax && !utf8.RuneStart(key[end]) {
			end--
		}
		key = key[:end]
	}
	s.text = append(s.text, key...)
}

// summarize returns what s holds. With reset it also empties s, and loses no concurrent check.
func (s *sketch) summarize(reset bool) *summary {
	sum := &summary{Entries: make([]entry, 0, s.len())}
	for i := range s {
		b := &s[i]
		b.mu.Lock()
		b.appendTo(sum)
		if reset {
			b.floor = 0
			b.lowest = 0
			b.counts = [ways]uint32{}
			b.cells = [ways]cell{}
			b.texts = [ways]cellText{}
		}
		b.mu.Unlock()
	}
	return sum
}

// len returns the number of keys that s holds.
func (s *sketch) len() (n int) {
	for i := range s {
		b := &s[i]
		b.mu.Lock()
		for _, count := range &b.counts {
			n += int(min(count, 1))
		}
		b.mu.Unlock()
	}
	return n
}

func (b *bucket) appendTo(sum *summary) {
	sum.Floor = max(sum.Floor, uint64(b.floor))
	for i, count := range &b.counts {
		if count == 0 {
			continue
		}
		s := &b.cells[i]
		t := &b.texts[i]
		sum.Total += uint64(count) // each check adds 1 to exactly one count
		sum.Entries = append(sum.Entries, entry{
			identity: s.id(), Count: uint64(count - s.inherited), Error: uint64(s.inherited),
			InlineName: string(t.text[:t.nameBytes]), Key: string(t.text[t.nameBytes:]), Truncated: t.truncated,
			Limit: t.limit, First: int64(s.first), Last: int64(s.last),
		})
	}
}

// forgetKeys drops the revealed keys and keeps the counts.
func (s *sketch) forgetKeys() {
	for i := range s {
		b := &s[i]
		b.mu.Lock()
		for j := range b.texts {
			cell := &b.texts[j]
			clear(cell.text[cell.nameBytes:cap(cell.text)])
			cell.text = cell.text[:cell.nameBytes]
			cell.truncated = false
		}
		b.mu.Unlock()
	}
}
