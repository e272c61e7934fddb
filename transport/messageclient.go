package transport

import (
	"cmp"
	"context"
	"fmt"
	"time"
)

// Post sends a message of at most [MaxParcelBytes] to the peer's [ParcelHandler], and returns
// the answer. It returns no later than the deadline or the end of ctx. On one connection,
// messages arrive in the order in which they were posted, interleaved with calls and heartbeats.
// A message is never sent twice. Post does not modify or retain message.
//
// The peer has not processed the message after [ErrDown], [ErrQueueFull],
// [ErrNotSent] or a *[RefusedError] (CodeLate if it arrived after its deadline, CodeInvalid if
// the peer has no ParcelHandler). It may have after [ErrDeadline], [ErrBroken] or the error of
// ctx, unless the error also matches ErrNotSent. [NotReceived] distinguishes these cases.
func (c *Client) Post(ctx context.Context, deadline time.Time, message []byte) (answer []byte, err error) {
	if err := ctx.Err(); err != nil {
		return nil, notSent(err)
	}
	if len(message) > MaxParcelBytes {
		return nil, notSent(fmt.Errorf("it has %d bytes, more than %d", len(message), MaxParcelBytes))
	}
	s := c.session.Load()
	if s == nil {
		return nil, ErrDown
	}
	m, err := s.enqueueMessage(message, deadline.Sub(c.clock.start))
	if err != nil {
		return nil, err
	}
	timer := time.NewTimer(time.Until(deadline))
	defer timer.Stop()
	select {
	case <-m.finished:
		return m.answer, m.err
	case <-ctx.Done():
	case <-timer.C:
	}
	return s.abandonMessage(m, cmp.Or(ctx.Err(), ErrDeadline))
}

// enqueueMessage queues a message, or returns the reason why it cannot be sent.
func (s *session) enqueueMessage(bytes []byte, deadline time.Duration) (*message, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	now := s.client.clock.now()
	switch {
	case s.ended || s.leaving || (s.health.timeout == nil && !s.health.up(now)):
		return nil, ErrDown
	case deadline <= now:
		return nil, notSent(ErrDeadline)
	case len(s.messages.waiting) >= maxMessagesWaiting:
		return nil, ErrQueueFull
	}
	m := &message{size: len(bytes), rest: bytes, deadline: deadline, finished: make(chan struct{})}
	s.messages.waiting = append(s.messages.waiting, m)
	s.wakeWriter()
	return m, nil
}

// abandonMessage gives up on m for the given reason. If m is already done, it returns the outcome
// instead.
func (s *session) abandonMessage(m *message, reason error) ([]byte, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch m.progress {
	case done:
		return m.answer, m.err
	case queued:
		s.messages.withdraw(m)
		reason = notSent(reason)
	default:
	}
	m.progress = abandoned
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

// collectAnswer adds a part to the answer of the oldest open message, and finishes the message
// after the last part.
func (s *session) collectAnswer(next *part) (err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	m := s.messages.awaitingAnswer()
	if m == nil {
		return fmt.Errorf("%w: an answer to no message", errMalformed)
	}
	if next.rest == 0 {
		s.messages.shift()
		if len(s.messages.waiting) > 0 || s.leaving {
			s.wakeWriter() // the window has room, or the last answer was awaited
		}
	}
	s.recordAnswer(s.client.clock.now(), m.sentAt)
	code := Code(min(next.status, 255))
	if m.progress == sent {
		if m.answer == nil { // decodePart has bounded next.rest
			m.answer = make([]byte, 0, len(next.bytes)+next.rest)
		}
		m.answer, err = next.join(m.answer)
		if err != nil {
			m.finish(ErrBroken)
			return err
		}
	}
	switch {
	case next.rest > 0:
	case code != CodeOK:
		m.finish(&RefusedError{Code: code})
	default:
		m.finish(nil)
	}
	return nil
}
