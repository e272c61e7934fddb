package transport

import (
	"cmp"
	"context"
	"fmt"
	"time"
)

// Post sends a message of at most [MaxParcelBytes] to the peer's [ParcelHandler], and returns
// the answer. It returns no later than the deadline or the end of ctx. On one connection,
// parcels arrive in the order in which they were posted, interleaved with calls and heartbeats.
// A parcel is never sent twice. Post does not modify or retain parcel.
//
// The peer has not processed the parcel after [ErrDown], [ErrQueueFull],
// [ErrNotSent] or a *[RefusedError] (CodeLate if it arrived after its deadline, CodeInvalid if
// the peer has no ParcelHandler). It may have after [ErrDeadline], [ErrBroken] or the error of
// ctx, unless the error also matches ErrNotSent. [NotReceived] distinguishes these cases.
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
	p, err := s.enqueueParcel(parcel, deadline.Sub(c.clock.start))
	if err != nil {
		return nil, err
	}
	timer := time.NewTimer(time.Until(deadline))
	defer timer.Stop()
	select {
	case <-p.finished:
		return p.answer, p.err
	case <-ctx.Done():
	case <-timer.C:
	}
	return s.abandonParcel(p, cmp.Or(ctx.Err(), ErrDeadline))
}

// enqueueParcel queues a parcel, or returns the reason why it cannot be sent.
func (s *session) enqueueParcel(bytes []byte, deadline time.Duration) (*parcel, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	now := s.client.clock.now()
	switch {
	case s.ended || s.leaving || (s.health.timeout == nil && !s.health.up(now)):
		return nil, ErrDown
	case deadline <= now:
		return nil, notSent(ErrDeadline)
	case len(s.parcels.waiting) >= maxParcelsWaiting:
		return nil, ErrQueueFull
	}
	p := &parcel{size: len(bytes), rest: bytes, deadline: deadline, finished: make(chan struct{})}
	s.parcels.waiting = append(s.parcels.waiting, p)
	s.wakeWriter()
	return p, nil
}

// abandonParcel gives up on p for the given reason. If p is already done, it returns the outcome
// instead.
func (s *session) abandonParcel(p *parcel, reason error) ([]byte, error) {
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

// handleAnswerPart handles a frameAnswer.
func (s *session) handleAnswerPart(body []byte) error {
	next, err := decodePart(body)
	if err != nil {
		return err
	}
	if err := s.collectAnswer(&next); err != nil {
		return err
	}
	s.compareDigest(next.digest)
	return nil
}

// collectAnswer adds a part to the answer of the oldest open parcel, and finishes the parcel
// after the last part.
func (s *session) collectAnswer(next *part) (err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	p := s.parcels.awaitingAnswer()
	if p == nil {
		return fmt.Errorf("%w: an answer to no parcel", errMalformed)
	}
	if next.rest == 0 {
		s.parcels.shift()
		if len(s.parcels.waiting) > 0 || s.leaving {
			s.wakeWriter() // the window has room, or the last answer was awaited
		}
	}
	s.recordAnswer(s.client.clock.now(), p.sentAt)
	code := Code(min(next.status, 255))
	if p.progress == sent {
		if p.answer == nil { // decodePart has bounded next.rest
			p.answer = make([]byte, 0, len(next.bytes)+next.rest)
		}
		p.answer, err = next.join(p.answer)
		if err != nil {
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
