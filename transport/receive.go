package transport

import (
	"fmt"
	"sync"
	"time"
)

// takePart takes in a part of a parcel, and answers the parcel once it is whole.
func (c *conn) takePart(body []byte, arrived time.Duration) error {
	next, err := decodePart(body)
	if err != nil {
		return err
	}
	c.theirs = next.digest
	whole, err := next.join(c.parcel)
	if err != nil {
		return err
	}
	if c.parcel = whole; next.rest > 0 {
		return nil
	}
	left := time.Duration(min(next.note, uint64(maxLeft/time.Microsecond))) * time.Microsecond
	answer := c.receive(whole, left-(c.server.clock.now()-arrived))
	c.parcel = reuse(whole)
	// The answer follows the placement that explains it.
	digest := c.handOver()
	if len(answer.bytes) <= maxInlineAnswer && c.answers.idle() {
		only := part{digest: digest, note: uint64(answer.code), bytes: answer.bytes}
		c.buf = only.append(c.buf, frameAnswer)
		return nil
	}
	if err := c.flush(); err != nil {
		return err
	}
	return c.answerParcel(answer)
}

// maxInlineAnswer bounds an answer that is written with the replies to calls.
const maxInlineAnswer = 1 << 10

// answer is that to one parcel.
type answer struct {
	code  Code
	bytes []byte
}

// receive hands over a parcel that has some time left, a closing server's too.
func (c *conn) receive(whole []byte, left time.Duration) answer {
	handler := c.server.options.Parcels
	switch {
	case left <= 0:
		return answer{code: CodeLate}
	case handler == nil:
		return answer{code: CodeInvalid}
	}
	return answer{bytes: handler.Receive(c.peer, whole)}
}

// answers are the long ones to a connection's parcels that are not written yet, in their
// order. A goroutine writes them part by part, while there are any, so that
// replies to calls go between the parts.
type answers struct {
	mu      sync.Mutex
	due     []answer
	writing bool
}

// idle reports whether all have been written.
func (q *answers) idle() bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	return !q.writing
}

// answerParcel has a written.
func (c *conn) answerParcel(a answer) error {
	if len(a.bytes) > MaxParcelBytes {
		return fmt.Errorf("the answer to a parcel has %d bytes, more than %d", len(a.bytes), MaxParcelBytes)
	}
	q := &c.answers
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(q.due) >= maxParcels {
		return fmt.Errorf("%w: more than %d parcels at a time", errMalformed, maxParcels)
	}
	q.due = append(q.due, a)
	if !q.writing {
		q.writing = true
		c.late.waiting.Go(c.writeAnswers)
	}
	return nil
}

// next takes the next answer to write, if there is one.
func (q *answers) next() (a answer, ok bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(q.due) == 0 {
		q.due, q.writing = nil, false
		return answer{}, false
	}
	a, q.due[0] = q.due[0], answer{}
	q.due = q.due[1:]
	return a, true
}

func (c *conn) writeAnswers() {
	var buf []byte
	for a, ok := c.answers.next(); ok; a, ok = c.answers.next() {
		for more := true; more; more = len(a.bytes) > 0 {
			n := min(len(a.bytes), partBytes)
			next := part{
				digest: c.server.options.Placement.Digest(),
				note:   uint64(a.code),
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
