package activity

import (
	"encoding/binary"
	"math"
	"time"

	"github.com/murmurate/murmurate/internal/base/codec"
)

const (
	// TickLength is the resolution of the history.
	TickLength = 2 * time.Second
	// MaxColumns bounds the counters of policies and limits in a table. Further ones are left out.
	MaxColumns = 1500
)

// Recorded counts the nodes that recorded a tick. It tells no traffic from no data.
var Recorded = Key{Kind: "recorded"}

// Tick numbers the intervals of TickLength on one node's time axis. It can be negative.
type Tick int64

// Ticks returns the whole ticks in d.
func Ticks(d time.Duration) Tick { return Tick(d / TickLength) }

// Duration returns the time at which t begins.
func (t Tick) Duration() time.Duration { return time.Duration(t) * TickLength }

// Table holds counts by counter and tick, for the ticks from end-length up to end.
type Table struct {
	length Tick
	end    Tick
	// Columns is only for reading.
	Columns map[Key]*Column
	// inline counts the columns of each one-line limit, and inlineColumns those of all.
	inline        map[string]int
	inlineColumns int
}

// Column has the counts of one counter.
type Column struct {
	counts []uint32 // a ring
	last   Tick     // the newest that is not zero
}

// NewTable returns an empty table that keeps length ticks.
func NewTable(length Tick) *Table {
	return &Table{length: length, Columns: make(map[Key]*Column), inline: make(map[string]int)}
}

// index returns the place of a tick in a column's ring, also for a negative tick.
func (t *Table) index(at Tick) Tick { return (at%t.length + t.length) % t.length }

// Advance makes room for the ticks before end, and drops the columns that become empty.
func (t *Table) Advance(end Tick) {
	if end <= t.end {
		return
	}
	for key, c := range t.Columns {
		if c.last < end-t.length {
			t.drop(key)
			continue
		}
		for at := t.end; at < end; at++ {
			c.counts[t.index(at)] = 0
		}
	}
	t.end = end
}

// Add adds n to the count of key in a tick.
func (t *Table) Add(key Key, at Tick, n uint64) {
	t.Advance(at + 1)
	if n == 0 || at < t.end-t.length {
		return
	}
	c := t.Columns[key]
	if c == nil {
		if !t.hasRoomFor(key) {
			return
		}
		if key.IsInline() {
			t.inline[key.Name]++
			t.inlineColumns++
		}
		c = &Column{counts: make([]uint32, t.length), last: at}
		t.Columns[key] = c
	}
	count := &c.counts[t.index(at)]
	room := uint64(math.MaxUint32 - *count)
	*count += uint32(min(n, room)) // the count saturates
	c.last = max(c.last, at)
}

func (t *Table) hasRoomFor(key Key) bool {
	if key.IsInline() {
		// A limit that has a row must get all its columns, or the row would hide its first denials.
		return t.inline[key.Name] > 0 || len(t.inline) < MaxInlineNames
	}
	return key.Policy == "" || len(t.Columns)-t.inlineColumns < MaxColumns
}

func (t *Table) drop(key Key) {
	delete(t.Columns, key)
	if !key.IsInline() {
		return
	}
	t.inlineColumns--
	t.inline[key.Name]--
	if t.inline[key.Name] == 0 {
		delete(t.inline, key.Name)
	}
}

// Sum adds up the ticks from first up to end. c may be nil.
func (t *Table) Sum(c *Column, first, end Tick) (n uint64) {
	if c == nil {
		return 0
	}
	first = max(first, t.end-t.length)
	end = min(end, t.end)
	for i := t.index(first); first < end; first++ {
		n += uint64(c.counts[i])
		i++
		if i == t.length {
			i = 0
		}
	}
	return n
}

// Block is the part of a table from First up to End, as it travels between nodes.
type Block struct {
	First   Tick          `json:"first"`
	End     Tick          `json:"end"`
	Columns []blockColumn `json:"columns,omitempty"`
}

type blockColumn struct {
	Key
	// Counts has a varint for each tick from First on. Trailing zeros are left out.
	Counts []byte `json:"counts"`
}

// Since returns the ticks from first on.
func (t *Table) Since(first Tick) Block {
	b := Block{First: max(first, t.end-t.length), End: t.end}
	for key, c := range t.Columns {
		var counts []byte
		for at := b.First; at <= c.last; at++ {
			counts = binary.AppendUvarint(counts, uint64(c.counts[t.index(at)]))
		}
		if counts != nil {
			b.Columns = append(b.Columns, blockColumn{key, counts})
		}
	}
	return b
}

// Merge adds the ticks of b from first on, each moved by offset.
func (t *Table) Merge(b *Block, first, offset Tick) {
	for _, c := range b.Columns {
		counts := codec.Reader{Rest: c.Counts}
		for at := b.First; at < b.End; at++ {
			n := counts.Uvarint()
			if counts.Bad {
				break
			}
			if at >= first {
				t.Add(c.Key, at+offset, n)
			}
		}
	}
}
