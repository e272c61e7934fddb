package transport

import (
	"slices"
	"time"
)

// parcel is an outgoing parcel. It has the states of a call, but stays queued until its last
// part is sent, because the peer cannot process it before that. The session's lock guards it
// until it is done.
type parcel struct {
	progress  progress
	size      int
	rest      []byte        // the unsent bytes; they are the caller's, so not read after it returns
	fullySent bool          // the last part was sent
	deadline  time.Duration // on the client's clock
	sentAt    time.Duration // when the last part was sent
	answer    []byte
	err       error
	finished  chan struct{} // closed once progress is done
}

// finish delivers the outcome to the caller, if it is still waiting.
func (p *parcel) finish(err error) {
	if p.progress == done || p.progress == abandoned {
		return
	}
	if err != nil {
		p.answer = nil
	}
	p.progress = done
	p.err = err
	close(p.finished)
}

// appendPart appends the parcel's next part. If the parcel has expired or was abandoned, it
// appends an empty last part with no time left.
func (p *parcel) appendPart(b []byte, digest uint64, now time.Duration) []byte {
	left := p.deadline - now
	if left < time.Microsecond {
		p.finish(notSent(ErrDeadline))
	}
	if p.progress != queued {
		left = 0
		p.rest = nil
	}
	n := min(len(p.rest), partBytes)
	next := part{digest: digest, status: uint64(left / time.Microsecond), rest: len(p.rest) - n, bytes: p.rest[:n]}
	p.rest = p.rest[n:]
	if len(p.rest) == 0 {
		p.fullySent = true
		p.sentAt = now
		p.rest = nil
		if p.progress == queued {
			p.progress = sent
		}
	}
	return next.append(b, frameParcel)
}

// parcelQueue holds a session's parcels in sending order. The session's lock guards it.
type parcelQueue struct {
	waiting []*parcel
	// open are the parcels that were started and are not answered yet. All but the last have
	// been sent completely.
	open  []*parcel
	bytes int // the total size of open
}

// hasOpen reports whether a parcel has been started and not yet fully answered.
func (l *parcelQueue) hasOpen() bool { return len(l.open) > 0 }

// append appends parts of parcels, as far as the window and parcelBurst allow.
func (l *parcelQueue) append(b []byte, digest uint64, now time.Duration) []byte {
	for start := len(b); len(b)-start < parcelBurst; {
		p := l.current(now)
		if p == nil {
			break
		}
		b = p.appendPart(b, digest, now)
	}
	return b
}

// current returns the parcel whose part is sent next, or nil. It starts a waiting parcel if
// necessary, and fails those that have expired.
func (l *parcelQueue) current(now time.Duration) *parcel {
	if n := len(l.open); n > 0 && !l.open[n-1].fullySent {
		return l.open[n-1]
	}
	for len(l.waiting) > 0 && l.fits(l.waiting[0]) {
		p := l.waiting[0]
		l.waiting = slices.Delete(l.waiting, 0, 1)
		if p.deadline-now < time.Microsecond {
			p.finish(notSent(ErrDeadline))
			continue
		}
		l.open = append(l.open, p)
		l.bytes += p.size
		return p
	}
	return nil
}

// fits reports whether the window has room for p.
func (l *parcelQueue) fits(p *parcel) bool {
	return len(l.open) == 0 || (len(l.open) < maxParcels && l.bytes+p.size <= parcelWindow)
}

// awaitingAnswer returns the parcel that the next answer belongs to, or nil.
func (l *parcelQueue) awaitingAnswer() *parcel {
	if len(l.open) == 0 || !l.open[0].fullySent {
		return nil
	}
	return l.open[0]
}

// shift removes the oldest open parcel, whose answer is complete.
func (l *parcelQueue) shift() {
	l.bytes -= l.open[0].size
	l.open = slices.Delete(l.open, 0, 1)
}

// withdraw removes p if it has not been started.
func (l *parcelQueue) withdraw(p *parcel) {
	if i := slices.Index(l.waiting, p); i >= 0 {
		l.waiting = slices.Delete(l.waiting, i, i+1)
	}
}

// failWaiting fails the parcels that have not been started.
func (l *parcelQueue) failWaiting() {
	for _, p := range l.waiting {
		p.finish(ErrDown)
	}
	l.waiting = nil
}

// failOpen fails the started parcels after the session has ended.
func (l *parcelQueue) failOpen() {
	for _, p := range l.open {
		if p.fullySent {
			p.finish(ErrBroken)
		} else {
			p.finish(ErrDown)
		}
	}
	l.open = nil
	l.bytes = 0
}
