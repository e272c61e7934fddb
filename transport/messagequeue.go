package transport

import (
	"slices"
	"time"
)

// message tracks one Client.Post. It has the states of a call, but stays queued until its last
// part is sent, because the peer cannot process it before that. The session's lock guards it
// until it is done.
type message struct {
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
func (m *message) finish(err error) {
	if m.progress == done || m.progress == abandoned {
		return
	}
	if err != nil {
		m.answer = nil
	}
	m.progress = done
	m.err = err
	close(m.finished)
}

// appendPart appends the message's next part. If the message has expired or was abandoned, it
// appends an empty last part with no time left.
func (m *message) appendPart(b []byte, digest uint64, now time.Duration) []byte {
	left := m.deadline - now
	if left < time.Microsecond {
		m.finish(notSent(ErrDeadline))
	}
	if m.progress != queued {
		left = 0
		m.rest = nil
	}
	n := min(len(m.rest), partBytes)
	next := part{digest: digest, status: uint64(left / time.Microsecond), rest: len(m.rest) - n, bytes: m.rest[:n]}
	m.rest = m.rest[n:]
	if len(m.rest) == 0 {
		m.fullySent = true
		m.sentAt = now
		m.rest = nil
		if m.progress == queued {
			m.progress = sent
		}
	}
	return next.append(b, frameMessage)
}

// messageQueue holds a session's messages in sending order. The session's lock guards it.
type messageQueue struct {
	waiting []*message
	// open are the messages that were started and are not answered yet. All but the last have
	// been sent completely.
	open  []*message
	bytes int // the total size of open
}

// hasOpen reports whether a message has been started and not yet fully answered.
func (q *messageQueue) hasOpen() bool { return len(q.open) > 0 }

// append appends parts of messages, as far as the window and messageBurst allow.
func (q *messageQueue) append(b []byte, digest uint64, now time.Duration) []byte {
	for start := len(b); len(b)-start < messageBurst; {
		m := q.current(now)
		if m == nil {
			break
		}
		b = m.appendPart(b, digest, now)
	}
	return b
}

// current returns the message whose part is sent next, or nil. It starts a waiting message if
// necessary, and fails those that have expired.
func (q *messageQueue) current(now time.Duration) *message {
	if n := len(q.open); n > 0 && !q.open[n-1].fullySent {
		return q.open[n-1]
	}
	for len(q.waiting) > 0 && q.fits(q.waiting[0]) {
		m := q.waiting[0]
		q.waiting = slices.Delete(q.waiting, 0, 1)
		if m.deadline-now < time.Microsecond {
			m.finish(notSent(ErrDeadline))
			continue
		}
		q.open = append(q.open, m)
		q.bytes += m.size
		return m
	}
	return nil
}

// fits reports whether the window has room for m.
func (q *messageQueue) fits(m *message) bool {
	return len(q.open) == 0 || (len(q.open) < maxMessages && q.bytes+m.size <= messageWindow)
}

// awaitingAnswer returns the message that the next answer belongs to, or nil.
func (q *messageQueue) awaitingAnswer() *message {
	if len(q.open) == 0 || !q.open[0].fullySent {
		return nil
	}
	return q.open[0]
}

// shift removes the oldest open message, whose answer is complete.
func (q *messageQueue) shift() {
	q.bytes -= q.open[0].size
	q.open = slices.Delete(q.open, 0, 1)
}

// withdraw removes m if it has not been started.
func (q *messageQueue) withdraw(m *message) {
	if i := slices.Index(q.waiting, m); i >= 0 {
		q.waiting = slices.Delete(q.waiting, i, i+1)
	}
}

// failWaiting fails the messages that have not been started.
func (q *messageQueue) failWaiting() {
	for _, m := range q.waiting {
		m.finish(ErrDown)
	}
	q.waiting = nil
}

// failOpen fails the started messages after the session has ended.
func (q *messageQueue) failOpen() {
	for _, m := range q.open {
		if m.fullySent {
			m.finish(ErrBroken)
		} else {
			m.finish(ErrDown)
		}
	}
	q.open = nil
	q.bytes = 0
}
