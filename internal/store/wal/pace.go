package wal

import (
	"context"
	"time"
)

const (
	// A compaction pauses after every pauseEvery records, for minPause to maxPause.
	pauseEvery = 512
	minPause   = 200 * time.Microsecond
	maxPause   = 10 * time.Millisecond
	// maxSpread is the longest time over which a compaction is spread.
	maxSpread = 4 * time.Second
)

// pacer spreads a compaction over time. The nodes of a cluster fill their logs at the same rate, so they
// compact together. At full speed that would take nearly half of their CPU, and delay every call meanwhile.
type pacer struct {
	began  time.Time
	spread time.Duration
	// total is the bytes that the compaction has to read, and read those that it has read.
	total, read int64
	records     int
}

// spreadAfter returns how long a compaction may take if the previous one began interval ago. It then
// ends before the next one is due.
func spreadAfter(interval time.Duration) time.Duration { return min(interval/4*3, maxSpread) }

func newPacer(files []file, spread time.Duration) *pacer {
	p := &pacer{began: time.Now(), spread: spread}
	for _, f := range files {
		p.total += f.size
		if f.ext == extSegment {
			p.total += f.size // a merge reads it twice
		}
	}
	return p
}

// pace follows the reading of a record. It returns an error once ctx has ended.
func (p *pacer) pace(ctx context.Context, e *entry) error {
	p.read += e.end() - e.offset
	p.records++
	if p.records%pauseEvery != 0 {
		return nil
	}

	progress := float64(p.read) / float64(max(p.total, p.read))
	ahead := time.Duration(progress*float64(p.spread)) - time.Since(p.began)
	time.Sleep(min(max(ahead, minPause), maxPause))
	return ctx.Err()
}
