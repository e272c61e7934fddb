package ownershipsim

import (
	"time"

	"github.com/murmurate/murmurate/cluster/ownership"
)

// packet is a message or a write on its way, with the counters that it carries.
type packet struct {
	from, to *node
	message  ownership.Message
	write    *write // instead of message
	counters counters
}

func (p *packet) ordered() bool { return p.write != nil || p.message.Ordered() }

// stream is the ordered connection from one process to another.
type stream struct {
	// waiting are the packets that have not arrived, oldest first.
	waiting []*packet
	// heldUntil delays all of them.
	heldUntil time.Duration
	// broken has, by scope, the sender's version when the stream last broke.
	broken [2]ownership.Version
}

func connected(a, b *Host) bool { return !a.cutFrom[b] && !b.cutFrom[a] }

// Cut stops messages from each host of one list to each of the other.
func (w *World) Cut(from, to []*Host) {
	for _, a := range from {
		for _, b := range to {
			if a != b {
				w.trace("cut %s > %s", a.Name, b.Name)
				a.cutFrom[b] = true
			}
		}
	}
	w.gossip()
}

// Split cuts every link between the hosts of side and all others.
func (w *World) Split(side ...*Host) {
	in := make(map[*Host]bool)
	for _, h := range side {
		in[h] = true
	}
	var rest []*Host
	for _, h := range w.hosts {
		if !in[h] {
			rest = append(rest, h)
		}
	}
	w.Cut(side, rest)
	w.Cut(rest, side)
}

// Heal restores every link.
func (w *World) Heal() {
	w.trace("heal")
	for _, h := range w.hosts {
		clear(h.cutFrom)
	}
	for _, from := range w.Running() {
		for _, to := range w.Running() {
			if s := from.node.streams[to.node]; s != nil {
				for range s.waiting {
					w.carry(s, to.node, w.delay())
				}
			}
		}
	}
	w.gossip()
}

// breakStream loses what is on its way from one process to another.
func (w *World) breakStream(from, to *node) {
	s := from.streams[to]
	if s == nil || from == to || from.stalled {
		return
	}
	w.trace("break the stream %s > %s", from.Name, to.Name)
	s.waiting = nil
	for scope := range s.broken {
		if c := from.authority.Config(ownership.Scope(scope)); c != nil {
			s.broken[scope] = c.Version
		}
	}
	from.step(ownership.StreamBroken{Peer: to.ID}, nil)
}

func (w *World) delay() time.Duration { return w.Latency + w.upTo(w.Jitter) }

func (w *World) send(p *packet) {
	delay := w.delay()
	if p.from == p.to {
		delay = 0
	}
	if p.ordered() {
		s := p.from.streams[p.to]
		if s == nil {
			s = new(stream)
			p.from.streams[p.to] = s
		}
		scope := p.message.Scope
		version := p.message.Version
		if p.write != nil {
			scope = p.write.Scope
			version = p.write.Version
		}
		if broken := s.broken[scope]; version.Chain == broken.Chain && version.Epoch <= broken.Epoch {
			return
		}
		s.waiting = append(s.waiting, p)
		w.carry(s, p.to, delay)
		return
	}
	unlucky := func() bool { return w.Loss > 0 && p.from != p.to && w.rand.Float64() < w.Loss }
	if p.from.cutFrom[p.to.Host] || unlucky() {
		return
	}
	deliver := func() {
		if !w.intercepted(p) {
			p.to.receive(p)
		}
	}
	w.after(delay, p.to, deliver)
	if unlucky() {
		w.after(w.upTo(time.Second), p.to, deliver)
	}
}

// carry delivers the oldest packet of s after a delay, unless the link is cut then.
func (w *World) carry(s *stream, to *node, delay time.Duration) {
	w.after(delay, to, func() {
		if len(s.waiting) == 0 || s.waiting[0].from.cutFrom[to.Host] {
			return
		}
		if p := s.waiting[0]; w.now < s.heldUntil || w.intercepted(p) {
			w.carry(s, to, max(s.heldUntil-w.now, 0))
		} else {
			s.waiting = s.waiting[1:]
			to.receive(p)
		}
	})
}

func (w *World) intercepted(p *packet) bool {
	_, heartbeat := p.message.Body.(ownership.Heartbeat)
	return w.intercept != nil && p.write == nil && !heartbeat && p.from != p.to && w.intercept(p)
}
