package dashboard

import (
	"encoding/binary"
	"math"
	"time"

	"github.com/murmurate/murmurate/internal/base/codec"
	"github.com/murmurate/murmurate/internal/monitor/metrics"
)

const (
	// tickLength is the resolution of the history.
	tickLength = 2 * time.Second
	// maxColumns bounds the counters of policies and limits in a table. Further ones are left out.
	maxColumns = 1500
)

// recorded counts the nodes that recorded a tick. It tells no traffic from no data.
var recorded = metrics.Key{Kind: "recorded"}

// tick numbers the intervals of tickLength on one node's timeline. It can be negative.
type tick int64

func ticks(d time.Duration) tick { return tick(d / tickLength) }

func (t tick) duration() time.Duration { return time.Duration(t) * tickLength }

// table holds counts by counter and tick, for the ticks from end-length up to end.
type table struct {
	length  tick
	end     tick
	columns map[metrics.Key]*column
}

type column struct {
	counts []uint32 // a ring
	last   tick     // the newest that is not zero
}

func newTable(length tick) *table {
	return &table{length: length, columns: make(map[metrics.Key]*column)}
}

func (t *table) index(at tick) tick { return (at%t.length + t.length) % t.length }

// advance makes room for the ticks before end, and drops the columns that become empty.
func (t *table) advance(end tick) {
	if end <= t.end {
		return
	}
	for key, c := range t.columns {
		if c.last < end-t.length {
			delete(t.columns, key)
			continue
		}
		for at := t.end; at < end; at++ {
			c.counts[t.index(at)] = 0
		}
	}
	t.end = end
}

func (t *table) add(key metrics.Key, at tick, n uint64) {
	t.advance(at + 1)
	if n == 0 || at < t.end-t.length {
		return
	}
	c := t.columns[key]
	if c == nil {
		if key.Policy != "" && len(t.columns) >= maxColumns {
			return
		}
		c = &column{counts: make([]uint32, t.length), last: at}
		t.columns[key] = c
	}
	count := &c.counts[t.index(at)]
	*count += uint32(min(n, uint64(math.MaxUint32-*count)))
	c.last = max(c.last, at)
}

// sum adds up the ticks from first up to end. c may be nil.
func (t *table) sum(c *column, first, end tick) (n uint64) {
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

// block is the part of a table from First up to End, as it travels between nodes.
type block struct {
	First   tick          `json:"first"`
	End     tick          `json:"end"`
	Columns []blockColumn `json:"columns,omitempty"`
}

type blockColumn struct {
	metrics.Key
	// Counts has a varint for each tick from First on. Trailing zeros are left out.
	Counts []byte `json:"counts"`
}

// since returns the ticks from first on.
func (t *table) since(first tick) block {
	b := block{First: max(first, t.end-t.length), End: t.end}
	for key, c := range t.columns {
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

// merge adds the ticks of b from first on, each moved by offset.
func (t *table) merge(b *block, first, offset tick) {
	for _, c := range b.Columns {
		counts := codec.Reader{Rest: c.Counts}
		for at := b.First; at < b.End; at++ {
			n := counts.Uvarint()
			if counts.Bad {
				break
			}
			if at >= first {
				t.add(c.Key, at+offset, n)
			}
		}
	}
}
