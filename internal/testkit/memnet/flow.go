package memnet

import (
	"io"
	"math/rand/v2"
	"net"
	"net/netip"
	"os"
	"syscall"
	"time"
)

// windowBytes bounds the bytes that have been written to a flow but not yet read.
const windowBytes = 64 << 10

// flow is one direction of a stream. The network's lock guards it, except for the two sides'
// waiters.
type flow struct {
	network  *Network
	from, to netip.Addr
	back     *flow // the other direction
	random   *rand.Rand

	arrived  buffer
	inFlight []segment // in order of arrival
	unread   int       // bytes arrived or in flight
	last     time.Time // the latest arrival time assigned so far
	held     bool      // the link is blocked, so nothing arrives
	readErr  error     // returned by reads after the last byte; nil while more may come

	writer, reader side
	writeErr       error // returned by writes; nil until the writer has closed
	readClosed     bool  // the reader has closed
}

// segment holds the bytes of one write, or the error that ends the flow.
type segment struct {
	bytes []byte
	end   error
	sent  time.Time // when it leaves: later than it was written, during a stall
	at    time.Time // when it arrives
}

// side is the state of a flow's reading or writing end.
type side struct {
	waiter
	deadline time.Time
}

func newFlow(n *Network, from, to netip.Addr, sequence uint64) *flow {
	return &flow{
		network: n, from: from, to: to,
		random: n.newRandom(sequence),
		held:   n.blocked(from, to),
		writer: side{waiter: newWaiter()},
		reader: side{waiter: newWaiter()},
	}
}

// write writes all of p.
func (f *flow) write(p []byte) (n int, err error) {
	f.writer.enter()
	defer f.writer.leave()
	for {
		f.network.mu.Lock()
		sent, err := f.send(p[n:])
		until := f.writer.deadline
		f.network.mu.Unlock()
		n += sent
		if err != nil || n == len(p) {
			return n, err
		}
		f.writer.sleep(until)
	}
}

// send sends as much of p as fits in the window. The caller of this and the following methods,
// except read, holds the network's lock.
func (f *flow) send(p []byte) (int, error) {
	now := time.Now()
	switch {
	case f.writeErr != nil:
		return 0, f.writeErr
	case f.writer.expired(now):
		return 0, os.ErrDeadlineExceeded
	case f.readClosed && f.back.endArrived(now):
		return 0, syscall.EPIPE
	case f.readClosed: // the writer does not know yet
		return len(p), nil
	}
	p = p[:min(len(p), windowBytes-f.unread)]
	if len(p) == 0 {
		return 0, nil
	}
	f.unread += len(p)
	at, wait := f.arrivalTime(now)
	if wait {
		f.inFlight = append(f.inFlight, segment{bytes: append([]byte(nil), p...), sent: f.network.nextRunTime(f.from, now), at: at})
	} else {
		f.arrived.add(p)
	}
	f.reader.wake()
	return len(p), nil
}

// finish closes the writing end. Reads return end after the last byte, and writes return closed.
func (f *flow) finish(end, closed error) {
	if f.writeErr == nil {
		now := time.Now()
		at, wait := f.arrivalTime(now)
		if wait {
			f.inFlight = append(f.inFlight, segment{end: end, sent: f.network.nextRunTime(f.from, now), at: at})
		} else {
			f.readErr = end
		}
		f.reader.wake()
	}
	f.writeErr = closed
	f.writer.wake()
}

// arrivalTime returns when a segment that is sent now arrives. wait reports whether it must be
// queued, because it is delayed, held or behind another segment.
func (f *flow) arrivalTime(now time.Time) (at time.Time, wait bool) {
	n := f.network
	latency := n.delay(f.random, f.from, f.to) + n.retransmitDelay(f.random, retransmitAfter)
	at = n.nextRunTime(f.to, n.nextRunTime(f.from, now).Add(latency))
	if at.Before(f.last) {
		at = f.last
	}
	f.last = at
	f.deliverDue(now)
	return at, f.held || len(f.inFlight) > 0 || at.After(now)
}

// deliverDue moves the segments that have arrived by now to the reader's buffer.
func (f *flow) deliverDue(now time.Time) {
	if f.held {
		return
	}
	for len(f.inFlight) > 0 && !f.inFlight[0].at.After(now) {
		s := f.inFlight[0]
		f.inFlight[0] = segment{}
		f.inFlight = f.inFlight[1:]
		f.arrived.add(s.bytes)
		f.readErr = s.end
	}
	if len(f.inFlight) == 0 {
		f.inFlight = nil
	}
}

// endArrived reports whether the end of the flow has reached the reader.
func (f *flow) endArrived(now time.Time) bool {
	f.deliverDue(now)
	return f.readErr != nil
}

// reroute holds or releases the flow after the network's faults have changed. On release, the
// segments in flight are sent again.
func (f *flow) reroute(now time.Time) {
	held := f.network.blocked(f.from, f.to)
	if held == f.held {
		return
	}
	f.deliverDue(now)
	f.held = held
	if held {
		return
	}
	f.last = now
	for i := range f.inFlight {
		at := f.network.nextRunTime(f.to, f.network.nextRunTime(f.from, now).Add(f.network.delay(f.random, f.from, f.to)))
		if at.Before(f.last) {
			at = f.last
		}
		f.inFlight[i].at = at
		f.last = at
	}
	f.reader.wake()
}

// read blocks until it can return bytes or an error.
func (f *flow) read(p []byte) (int, error) {
	f.reader.enter()
	defer f.reader.leave()
	for {
		f.network.mu.Lock()
		n, err := f.receive(p)
		until := f.nextWakeup()
		f.network.mu.Unlock()
		if n > 0 || err != nil || len(p) == 0 {
			return n, err
		}
		f.reader.sleep(until)
	}
}

// receive is like read, but returns 0, nil instead of blocking.
func (f *flow) receive(p []byte) (int, error) {
	now := time.Now()
	switch {
	case f.readClosed:
		return 0, net.ErrClosed
	case f.reader.expired(now):
		return 0, os.ErrDeadlineExceeded
	}
	f.deliverDue(now)
	if f.arrived.len() == 0 {
		return 0, f.readErr
	}
	if f.unread == windowBytes {
		f.writer.wake()
	}
	n := f.arrived.take(p)
	f.unread -= n
	return n, nil
}

// nextWakeup returns when a blocked reader must try again: at its deadline or the next arrival.
// It returns the zero time if there is neither.
func (f *flow) nextWakeup() time.Time {
	until := f.reader.deadline
	if !f.held && len(f.inFlight) > 0 && (until.IsZero() || f.inFlight[0].at.Before(until)) {
		until = f.inFlight[0].at
	}
	return until
}

// dropInFlight discards the segments that have not arrived yet.
func (f *flow) dropInFlight() {
	f.deliverDue(time.Now())
	f.inFlight = nil
	f.unread = f.arrived.len()
}

// reset aborts the flow, as a firewall does. Both ends get ECONNRESET.
func (f *flow) reset() {
	f.dropInFlight()
	if f.readErr == nil {
		f.readErr = syscall.ECONNRESET
	}
	if f.writeErr == nil {
		f.writeErr = syscall.ECONNRESET
	}
	f.reader.wake()
	f.writer.wake()
}

// closeRead closes the reading end and discards unread bytes.
func (f *flow) closeRead() {
	f.readClosed = true
	f.arrived = buffer{}
	f.inFlight = nil
	f.unread = 0
	f.readErr = io.EOF
	f.reader.wake()
	f.writer.wake()
}

func (s *side) expired(now time.Time) bool {
	return !s.deadline.IsZero() && !now.Before(s.deadline)
}
