package memnet

import (
	"net"
	"net/netip"
	"slices"
	"time"
)

// schedule determines when the programs of a host are stopped.
type schedule struct {
	stallEnd time.Time // they are stopped until then
	// From start on, they are also stopped for the first part of every period.
	start           time.Time
	stopped, period time.Duration
}

// next returns the first time at or after t at which the programs run.
func (s *schedule) next(t time.Time) time.Time {
	if t.Before(s.stallEnd) {
		t = s.stallEnd
	}
	if s.stopped > 0 {
		if phase := t.Sub(s.start) % s.period; phase < s.stopped {
			t = t.Add(s.stopped - phase)
		}
	}
	return t
}

// Stall makes the host look for d as if its programs were stopped and its
// kernel were not. What they send or dial meanwhile leaves when the stall
// ends, and what is sent to them meanwhile can be read then. Unlike with
// Pause, others can still open streams, and what was already on its way
// arrives on time. The programs' goroutines and timers keep running.
func (h *Host) Stall(d time.Duration) {
	h.network.mu.Lock()
	defer h.network.mu.Unlock()
	if end := time.Now().Add(d); end.After(h.schedule.stallEnd) {
		h.schedule.stallEnd = end
	}
}

// Throttle stalls the host for the first part of every period, starting now.
// stopped must be less than period; 0 ends the throttling.
func (h *Host) Throttle(stopped, period time.Duration) {
	h.network.mu.Lock()
	defer h.network.mu.Unlock()
	h.schedule.start = time.Now()
	h.schedule.stopped = stopped
	h.schedule.period = period
}

// nextRunTime returns the first time at or after t at which the programs at addr run. The caller
// of this and the following methods holds the network's lock.
func (n *Network) nextRunTime(addr netip.Addr, t time.Time) time.Time {
	if h := n.hosts[addr]; h != nil && !h.crashed {
		return h.schedule.next(t)
	}
	return t
}

// dropUnsent discards what the host's programs wrote during a stall that has
// not ended: stopped programs would not have written it.
func (h *Host) dropUnsent(now time.Time) {
	n := h.network
	n.inFlight = slices.DeleteFunc(n.inFlight, func(p packet) bool { return p.from.Addr() == h.addr && p.sent.After(now) })
	for s := range n.streams {
		for _, c := range s.ends {
			if c.host == h {
				c.out.dropUnsent(now)
			}
		}
	}
}

// dropUnsent discards the segments that a stall has kept from leaving by now.
func (f *flow) dropUnsent(now time.Time) {
	i := slices.IndexFunc(f.inFlight, func(s segment) bool { return s.sent.After(now) })
	if i < 0 {
		return
	}
	var end error
	for _, s := range f.inFlight[i:] {
		f.unread -= len(s.bytes)
		end = s.end
	}
	f.inFlight = f.inFlight[:i]
	f.last = now
	if i > 0 {
		f.last = f.inFlight[i-1].at
	}
	if end != nil { // the kernel closes the stream in any case
		f.writeErr = nil
		f.finish(end, net.ErrClosed)
	}
}
