package transport

import (
	"fmt"
	"sync"
	"time"
)

// handleMessagePart handles a frameMessage. After the last part, it delivers the message and
// answers it.
func (c *conn) handleMessagePart(body []byte, arrived time.Duration) error {
	next, err := decodePart(body)
	if err != nil {
		return err
	}
	c.peerDigest = next.digest
	whole, err := next.join(c.message)
	if err != nil {
		return err
	}
	c.message = whole
	if next.rest > 0 {
		return nil
	}
	if err := c.server.tooOld.checkMessage(c.peer, whole); err != nil {
		return err
	}
	answer := c.deliverMessage(whole, next.timeLeft()-(c.server.clock.now()-arrived))
	c.message = reuse(whole)
	// The answer follows the placement that explains it.
	digest := c.syncPeer()
	if len(answer.bytes) <= maxInlineAnswer && c.answers.idle() {
		only := part{digest: digest, status: uint64(answer.code), bytes: answer.bytes}
		c.buf = only.append(c.buf, frameAnswer)
		return nil
	}
	if err := c.flush(); err != nil {
		return err
	}
	return c.enqueueAnswer(answer)
}

// maxInlineAnswer bounds an answer that is written with the replies to calls.
const maxInlineAnswer = 1 << 10

// answer is the response to a message.
type answer struct {
	code  Code
	bytes []byte
}

// deliverMessage passes a complete message to the ParcelHandler, unless it is late. It does so
// even if the server is closing.
func (c *conn) deliverMessage(whole []byte, left time.Duration) answer {
	handler := c.server.options.Parcels
	switch {
	case left <= 0:
		return answer{code: CodeLate}
	case handler == nil:
		return answer{code: CodeInvalid}
	}
	return answer{bytes: handler.Receive(c.peer.ID, whole)}
}

// answerQueue holds a connection's long answers, and any answers behind them, in order. While it
// is not empty, a goroutine writes them part by part, so that replies to calls can go between
// the parts.
type answerQueue struct {
	mu      sync.Mutex
	queued  []answer
	writing bool
}

// idle reports whether all answers have been written.
func (q *answerQueue) idle() bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	return !q.writing
}

// enqueueAnswer queues a, and starts the writing goroutine if necessary.
func (c *conn) enqueueAnswer(a answer) error {
	if len(a.bytes) > MaxParcelBytes {
		return fmt.Errorf("the answer to a message has %d bytes, more than %d", len(a.bytes), MaxParcelBytes)
	}
	q := &c.answers
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(q.queued) >= maxMessages {
		return fmt.Errorf("%w: more than %d messages at a time", errMalformed, maxMessages)
	}
	q.queued = append(q.queued, a)
	if !q.writing {
		q.writing = true
		c.deferred.waiting.Go(c.writeAnswers)
	}
	return nil
}

// next takes the next answer to write, if there is one.
func (q *answerQueue) next() (a answer, ok bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(q.queued) == 0 {
		q.queued = nil
		q.writing = false
		return answer{}, false
	}
	a = q.queued[0]
	q.queued[0] = answer{}
	q.queued = q.queued[1:]
	return a, true
}

// writeAnswers writes queued answers until none is left.
func (c *conn) writeAnswers() {
	var buf []byte
	for a, ok := c.answers.next(); ok; a, ok = c.answers.next() {
		for more := true; more; more = len(a.bytes) > 0 {
			n := min(len(a.bytes), partBytes)
			next := part{
				digest: c.server.options.Placement.Digest(),
				status: uint64(a.code),
				rest:   len(a.bytes) - n,
				bytes:  a.bytes[:n],
			}
			a.bytes = a.bytes[n:]
			buf = next.append(buf[:0], frameAnswer)
			if err := c.write(buf); err != nil {
				_ = c.raw.Close() // which ends the reader
				return
			}
		}
	}
}
