package transport

import (
	"cmp"
	"context"
	"fmt"
	"time"
)

// Post hands the peer's [ParcelHandler] a parcel of at most [MaxParcelBytes] and
// returns its answer. It returns by the deadline or when ctx ends, whichever is
// first. Parcels arrive in the order in which they were posted, as long as the
// connection lasts, and leave calls and heartbeats their room. None is ever
// sent twice. parcel is only read, and not any more once Post has returned.
//
// The errors are ErrDown, ErrQueueFull, ErrOldPeer and ErrNotSent, and a
// *[RefusedError] (CodeLate: it came after its deadline; CodeInvalid: the peer
// takes no parcels): it was not taken in. After ErrDeadline, ErrBroken or the
// error of ctx, without ErrNotSent, it may have been. [NotReceived] tells them
// apart.
func (c *Client) Post(ctx context.Context, deadline time.Time, parcel []byte) (answer []byte, err error) {
	if err := ctx.Err(); err != nil {
		return nil, notSent(err)
	}
	if len(parcel) > MaxParcelBytes {
		return nil, notSent(fmt.Errorf("it has %d bytes, more than %d", len(parcel), MaxParcelBytes))
	}
	s := c.session.Load()
	if s == nil {
		return nil, ErrDown
	}
	p, err := s.post(parcel, deadline.Sub(c.clock.start))
	if err != nil {
		return nil, err
	}
	waiting, cancel := context.WithDeadline(ctx, deadline)
	defer cancel()
	select {
	case <-p.finished:
		return p.answer, p.err
	case <-waiting.Done():
		return s.recall(p, cmp.Or(ctx.Err(), ErrDeadline))
	}
}

// post accepts a parcel for sending, if the session is up.
func (s *session) post(bytes []byte, deadline time.Duration) (*parcel, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	now := s.client.clock.now()
	switch {
	case s.speaks < protocolV4:
		return nil, ErrOldPeer
	case s.over || s.leaving || s.health.timeout == nil && !s.health.up(now):
		return nil, ErrDown
	case deadline <= now:
		return nil, notSent(ErrDeadline)
	case len(s.parcels.waiting) >= maxParcelsWaiting:
		return nil, ErrQueueFull
	}
	p := &parcel{size: len(bytes), rest: bytes, deadline: deadline, finished: make(chan struct{})}
	s.parcels.waiting = append(s.parcels.waiting, p)
	s.nudge()
	return p, nil
}

// recall gives a parcel up for the given reason, unless it is done.
func (s *session) recall(p *parcel, reason error) ([]byte, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch p.progress {
	case done:
		return p.answer, p.err
	case queued:
		s.parcels.withdraw(p)
		reason = notSent(reason)
	default:
	}
	p.progress = abandoned
	return nil, reason
}

// takePart takes in a part of an answer to a parcel.
func (s *session) takePart(body []byte) error {
	next, err := decodePart(body)
	if err != nil {
		return err
	}
	if err := s.join(&next); err != nil {
		return err
	}
	s.compare(next.digest)
	return nil
}

func (s *session) join(next *part) (err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	p := s.parcels.answered()
	if p == nil {
		return fmt.Errorf("%w: an answer to no parcel", errMalformed)
	}
	if next.rest == 0 {
		s.parcels.shift()
		s.nudge() // the window has room, or the last answer was awaited
	}
	s.alive(s.client.clock.now(), p.sentAt)
	code := Code(min(next.note, 255))
	if p.progress == sent {
		if p.answer == nil { // decodePart has bounded what is still to come
			p.answer = make([]byte, 0, len(next.bytes)+next.rest)
		}
		if p.answer, err = next.join(p.answer); err != nil {
			p.finish(ErrBroken)
			return err
		}
	}
	switch {
	case next.rest > 0:
	case code != CodeOK:
		p.finish(&RefusedError{Code: code})
	default:
		p.finish(nil)
	}
	return nil
}
