package threshold

import (
	"maps"
	"time"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/cluster/ledger"
	"github.com/murmurate/murmurate/limiter"
)

// rememberFor is how long a node recognizes an event that it no longer hears of. It spans many offers.
const rememberFor = 5 * time.Minute

// progress is how far this node has come with a stored event. The receivers are tracked separately, so
// that one which is down causes no repeats at the other.
type progress struct {
	// wanted are the receivers that this node had for the event at its latest offer.
	wanted, queued, done receivers
	touchedAt            time.Time
}

// status is a node's answer to the offer of an event. The values travel between nodes.
type status = byte

const (
	// statusDeclined means that the node has none of the receivers that still need the event.
	statusDeclined status = iota
	statusUnderWay
	statusDelivered
)

// deliver passes a stored event to those of this node's receivers that do not have it yet.
func (p *Publisher) deliver(e *ledger.Event) status {
	l := decodeLabel(e.Label)
	waiting := l.receivers &^ receivers(e.Done)
	if waiting == 0 {
		return statusDelivered
	}
	here := p.audienceOfStored(&l)
	if here.kinds()&waiting == 0 {
		return statusDeclined
	}
	key := e.Key()
	delivered := p.update(key, func(g *progress) {
		g.wanted = here.kinds()

		// Another node, or this one before a restart, may have served some receivers.
		g.queued |= receivers(e.Done)
		g.done |= receivers(e.Done)
	})
	if delivered {
		return statusDelivered
	}
	for kind, r := range here.each {
		if !p.claim(key, kind) {
			continue
		}
		queued := r.TrackThreshold(l.describe(e, p.o.Identity), func() { p.complete(*e, kind) })
		if !queued {
			p.update(key, func(g *progress) { g.queued &^= kind }) // the next offer tries again
		}
	}
	return statusUnderWay
}

// claim marks an event as queued for a receiver. It returns false if that has it already.
func (p *Publisher) claim(key ledger.Key, kind receivers) (isNew bool) {
	p.update(key, func(g *progress) {
		isNew = g.queued&kind == 0
		g.queued |= kind
	})
	return isNew
}

// complete records that a receiver is done with an event, and confirms that to the owner.
func (p *Publisher) complete(e ledger.Event, kind receivers) {
	e.Done = int64(kind)
	if p.update(e.Key(), func(g *progress) { g.done |= kind }) {
		e.Done = ledger.AllDone
	}

	// If this node is the owner, that needs no message, and still works while the node closes.
	p.confirmHere(e)

	p.mu.Lock()
	defer p.mu.Unlock()
	p.unconfirmed = append(p.unconfirmed, e)
	cluster.Signal(p.delivered)
}

func (p *Publisher) confirmHere(e ledger.Event) {
	p.node.Ledger.Step(func(m *ledger.Machine, now limiter.Instant) { m.ConfirmEvent(now, e) })
}

// update changes the progress of an event, and reports whether all receivers are done with it.
func (p *Publisher) update(key ledger.Key, change func(*progress)) (delivered bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	g := p.progress[key]
	if g == nil {
		p.pruneLocked()
		g = new(progress)
		p.progress[key] = g
	}
	g.touchedAt = time.Now()
	change(g)
	return g.wanted&^g.done == 0
}

func (p *Publisher) anyUnderWay() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, g := range p.progress {
		if g.queued != g.done {
			return true
		}
	}
	return false
}

func (p *Publisher) pruneLocked() {
	now := time.Now()
	if now.Sub(p.prunedAt) < rememberFor/2 {
		return
	}
	p.prunedAt = now
	maps.DeleteFunc(p.progress, func(_ ledger.Key, g *progress) bool {
		return g.queued == g.done && now.Sub(g.touchedAt) >= rememberFor
	})
}
