package transport

import (
	"fmt"
	"log/slog"
	"time"

	"github.com/murmurate/murmurate/internal/base/codec"
)

// read handles the server's frames until the session ends.
func (s *session) read() error {
	var r reply
	for {
		k, body, _, err := s.in.next()
		if err != nil {
			return explain(err)
		}
		switch k {
		case frameReplies:
			err = s.handleReplies(body, &r)
		case framePong:
			err = s.handlePong(body)
		case frameAnswer:
			err = s.handleAnswerPart(body)
		case frameState:
			s.mergePlacement(body)
		case frameFeed:
			s.mergeFeed(body)
		case frameBye:
			s.handleBye()
		default:
			err = fmt.Errorf("%w: kind %d from a server", errMalformed, k)
		}
		if err != nil {
			return err
		}
	}
}

// handleReplies handles a frameReplies. r is scratch space.
func (s *session) handleReplies(body []byte, r *reply) error {
	d := codec.Reader{Rest: body}
	digest := d.Uint64()
	if err := s.deliverReplies(&d, r); err != nil {
		return err
	}
	if d.Bad {
		return errMalformed
	}
	s.compareDigest(digest)
	return nil
}

// deliverReplies delivers all replies of a frame, with one lock acquisition and one clock read.
func (s *session) deliverReplies(d *codec.Reader, r *reply) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	now := s.client.clock.now()
	for len(d.Rest) > 0 {
		if err := r.next(d); err != nil {
			return err
		}
		if err := s.deliverReply(d, r, now); err != nil {
			return err
		}
	}
	if s.queue.n > 0 || s.leaving {
		s.wakeWriter() // the window has room, or the last answer was awaited
	}
	return nil
}

// deliverReply frees the reply's index and finishes its call. It reads the outcome of an Execute
// from d. The caller must hold the lock.
func (s *session) deliverReply(d *codec.Reader, r *reply, now time.Duration) error {
	p := s.sent.take(r.index)
	if p == nil {
		return fmt.Errorf("%w: an answer to nothing", errMalformed)
	}
	s.recordAnswer(now, p.sentAt)
	if p.program != nil && r.code == CodeOK {
		readOutcome(d, p.program)
	}
	switch charges := len(p.results); {
	case d.Bad:
		p.finish(nil, ErrBroken)
		return errMalformed
	case r.code != CodeOK:
		p.finish(nil, &RefusedError{Code: r.code, Holder: r.holder})
	case len(r.results) != charges:
		p.finish(nil, ErrBroken)
		return fmt.Errorf("%w: %d results for %d limits", errMalformed, len(r.results), charges)
	default:
		unpackCounterResults(p.ops, r.results)
		p.finish(r.results, nil)
	}
	return nil
}

func (s *session) handlePong(body []byte) error {
	digest, seq, err := decodePing(body)
	if err != nil {
		return err
	}
	s.mu.Lock()
	at, ok := s.pings.answer(seq)
	if ok {
		s.recordAnswer(s.client.clock.now(), at)
	}
	// An overloaded peer can answer a ping that the log has forgotten.
	wasSent := s.pings.wasSent(seq)
	s.mu.Unlock()
	if !wasSent {
		return fmt.Errorf("%w: an answer to no ping", errMalformed)
	}
	s.compareDigest(digest)
	return nil
}

// recordAnswer records that a request sent at sentAt has been answered. The caller must hold the
// lock.
func (s *session) recordAnswer(now, sentAt time.Duration) {
	// Pings in flight do not count. If a round trip takes longer than their interval, there is
	// always one, and an on-demand session would never become idle again.
	callsWait := s.sent.used > 0 || s.messages.hasOpen()
	s.health.answered(now, sentAt, callsWait)
}

// compareDigest makes the writer send the placement if the peer's digest differs from ours.
func (s *session) compareDigest(theirs uint64) {
	mine := s.client.options.Placement.Digest()
	if mine == theirs {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.throttle.due(s.client.clock.now(), mine, theirs) {
		s.sendState = true
		s.wakeWriter()
	}
}

// mergePlacement applies the peer's member list, and logs any error.
func (s *session) mergePlacement(state []byte) {
	if err := s.client.options.Placement.Merge(state); err != nil {
		s.client.log.write(slog.LevelWarn, "ignoring a peer's member list", s.client.options.Peer, err)
	}
}

// mergeFeed applies records of the peer's feed. An on-demand session also pings, because it
// would not receive the rest of a long feed while idle.
func (s *session) mergeFeed(records []byte) {
	if s.client.options.OnDemand {
		s.refresh()
	}
	if err := s.feeder.merge(records); err != nil {
		s.client.log.write(slog.LevelWarn, "ignoring a peer's overrides", s.client.options.Peer, err)
	}
}

// handleBye stops sending. The writer ends the session after the last reply has arrived.
func (s *session) handleBye() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.leaving = true
	s.failQueued()
	s.wakeWriter()
}
