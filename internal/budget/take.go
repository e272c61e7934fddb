package budget

import (
	"cmp"
	"context"
	"slices"
	"time"
)

const (
	// maxWait bounds the wait in Take.
	maxWait = 10 * time.Second
	// recheck is how often a line looks for holds whose grace has ended.
	recheck = 25 * time.Millisecond
)

// line is the holds that wait in Take. It serves the newest and the smallest in turns. In the order
// of arrival, a prompt client would wait for the grace of every stalled one before it.
type line struct {
	waiting  []*Hold // in the order of arrival
	smallest bool    // it is the turn of the smallest
	timer    *time.Timer
}

// Take is Grow for memory that is yet to be allocated. If there is no room, it waits until others
// have finished, or have stalled for long enough to be evicted. If it reports false, nothing is
// counted. An eviction of the owner's other holds or of its connection must end ctx.
func (h *Hold) Take(ctx context.Context, n int) bool { return h.TakePart(ctx, n, 0) }

// TakePart is Take for a part of a request that will need whole bytes in all. The hold waits as one
// of that size would, so that the beginnings of large requests do not crowd out smaller ones.
func (h *Hold) TakePart(ctx context.Context, n, whole int) bool {
	p := h.pool
	p.mu.Lock()
	before := p.dropped
	h.want = int64(n)
	h.size = max(h.bytes+int64(n), int64(whole))
	if h.state == evicted || h.bytes+h.want > p.limit-p.limit/8 {
		p.dropped++
		p.unlock(before)
		return false
	}
	if p.fits(h) && p.reclaimed(h) {
		p.add(h, h.want)
		p.mu.Unlock()
		return true
	}
	answer := make(chan bool, 1)
	h.answer = answer
	p.line.waiting = append(p.line.waiting, h)
	p.serveLine()
	p.unlock(before)

	select {
	case granted := <-answer:
		return granted
	case <-ctx.Done():
	case <-time.After(maxWait):
	}
	p.mu.Lock()
	defer p.unlock(p.dropped)
	if h.answer != nil && ctx.Err() == nil {
		p.dropped++
	}
	p.line.remove(h, false)
	return <-answer
}

// fits reports whether h may have what it wants. It must leave as much free as it then has, so
// that large holds never take the room for smaller ones.
func (p *pool) fits(h *Hold) bool {
	return p.live()+h.want+min(h.size, p.limit/8) <= p.limit
}

// reclaimed reports whether enough of the evicted memory is free for h to allocate more.
func (p *pool) reclaimed(h *Hold) bool { return p.live()+p.bytes[evicted]+h.want <= p.ceiling() }

// serveLine gives out what is free or can be evicted.
func (p *pool) serveLine() {
	l := &p.line
	for len(l.waiting) > 0 {
		h := l.next()
		if !p.fits(h) {
			victim := p.stalest(p.grace)
			if victim == nil {
				break
			}
			p.evict(victim)
			continue
		}
		if !p.reclaimed(h) {
			break
		}
		p.add(h, h.want)
		l.remove(h, true)
		l.smallest = !l.smallest
	}
	if len(l.waiting) > 0 && l.timer == nil {
		l.timer = time.AfterFunc(recheck, func() {
			p.mu.Lock()
			defer p.unlock(p.dropped)
			l.timer = nil
			p.serveLine()
		})
	}
}

func (l *line) next() *Hold {
	if l.smallest {
		return slices.MinFunc(l.waiting, func(a, b *Hold) int { return cmp.Compare(a.size, b.size) })
	}
	return l.waiting[len(l.waiting)-1]
}

// remove ends the wait of h, if it is in the line.
func (l *line) remove(h *Hold, granted bool) {
	if h.answer != nil {
		h.answer <- granted
		i := slices.Index(l.waiting, h)
		h.answer = nil
		l.waiting = slices.Delete(l.waiting, i, i+1)
	}
}
