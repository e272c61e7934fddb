package limiter

import (
	"fmt"
	"math"
	"time"

	"github.com/murmurate/murmurate/limiter/keyspace"
)

// A plain counter has the cell of a sliding window, under a tag of its own. So a node that does
// not know plain counters still replicates, hands off and saves them. The three words are:
//
//	a  State.End
//	b  counterMark, and below it the upper half of the value
//	c  the lower half of the value, and below it a bit for State.Expires
const (
	counterAlgorithm = SlidingWindow
	// counterMark tells a merge, which has no tag, that a cell is a plain counter. It is far
	// above MaxCount and below maxSpent.
	counterMark = 0x05a5a5a5 << 32
)

func packCounter(c keyspace.CounterState) state {
	upper := (c.Value >> 32) & math.MaxUint32
	lower := c.Value & math.MaxUint32
	s := state{a: c.End, b: counterMark | upper, c: lower << 1}
	if c.Expires {
		s.c |= 1
	}
	return s
}

func unpackCounter(s state) keyspace.CounterState {
	return keyspace.CounterState{Value: (s.b << 32) | (s.c >> 1), End: s.a, Expires: s.c&1 != 0}
}

// isCounter reports whether s holds a plain counter, rather than a real sliding window.
func isCounter(s *state) bool { return s.b&^math.MaxUint32 == counterMark }

// validateUpdate is [Call.validate] for an Update.
func (c *Call) validateUpdate(results int) error {
	if n := len(c.Counter); n > MaxCharges || n != len(c.Charges) || n != results {
		return callErrorf("counter", "needs one charge and one result for each of at most %d operations", MaxCharges)
	}
	if c.origin() > OriginEnvoy {
		return chargeError(0, "origin", "must be a known origin")
	}
	for i := range c.Counter {
		if !c.Counter[i].Valid() {
			return &CallError{Field: fmt.Sprintf("counter[%d]", i), Detail: "is not a known operation"}
		}
	}
	return nil
}

// update runs an Update. A numbered [ForReconcile] call is applied only once.
func (s *shard) update(now Instant, partition uint, call *Call, results []Result) error {
	if call.Purpose != ForReconcile || call.Number.IsZero() {
		return s.updateCounter(now, call, results)
	}

	record, repeat := s.batchRecordOf(now, partition, call)
	if repeat {
		// The sender has missed the first reply, and still needs the value to refresh its copy.
		s.readCounter(now, call, results)
		return nil
	}
	err := s.updateCounter(now, call, results)
	if err == nil {
		s.mergeBatch(partition, record)
	}
	return err
}

// loadCounter returns a plain counter and the index of its cell, or -1.
func (s *shard) loadCounter(now Instant, id cellKey) (c keyspace.CounterState, at int) {
	at = s.cells.find(id, counterAlgorithm)
	if at >= 0 && !s.cells.at(at).expires.passed(now.Mono) {
		c = unpackCounter(s.cells.at(at).state)
	}
	return c, at
}

// readCounter answers every operation of an Update as if it were a Get.
func (s *shard) readCounter(now Instant, call *Call, results []Result) {
	if s.liveValue(now, call.Subject).Kind != keyspace.Missing {
		answerOps(call, results, keyspace.CounterResult{NeedsProgram: true})
		return
	}

	c, _ := s.loadCounter(now, cellKeyOf(call.Subject, keyspace.CounterTag))
	get := keyspace.CounterOp{Kind: keyspace.OpGet}
	_, answer := get.Apply(c, now.Wall)
	answerOps(call, results, answer)
}

// answerOps gives every operation of an Update the same answer.
func answerOps(call *Call, results []Result, answer keyspace.CounterResult) {
	for i := range call.Counter {
		call.Counter[i].Result = answer
		results[i] = Result{Allowed: true}
	}
}

// applyOps runs the operations of an Update on c, answers them, and returns the state that they leave.
func applyOps(now Instant, call *Call, results []Result, c keyspace.CounterState) keyspace.CounterState {
	for i := range call.Counter {
		op := &call.Counter[i]
		c, op.Result = op.Apply(c, now.Wall)
		results[i] = Result{Allowed: true}
	}
	return c
}

// updateCounter runs the operations of call. It changes nothing if it returns ErrFull.
func (s *shard) updateCounter(now Instant, call *Call, results []Result) error {
	// A key that a program has written is stored as a value, which hides any plain counter.
	v, found := s.findValue(call.Subject)
	if found && v.At(now.Wall).Kind != keyspace.Missing {
		s.updateValue(now, call, results, v.Value)
		s.labelValue(call.Subject, call.Counter[0].Database)
		return nil
	}

	id := cellKeyOf(call.Subject, keyspace.CounterTag)
	before, at := s.loadCounter(now, id)
	after := applyOps(now, call, results, before)
	after = after.Used(now.Wall, call.Counter[0].MaxLife)
	switch {
	case after == before:
		return nil
	case after == keyspace.CounterState{}: // the operations have deleted the counter
		s.markDirty(s.cells.at(at))
		s.remove(at)
		return nil
	case at < 0:
		if !s.makeRoomForOne(now, call.origin(), call.plainLabel()) {
			return ErrFull
		}
		at = s.insert(id, counterAlgorithm, call.origin(), call.plainLabel())
	}

	e := s.cells.at(at)
	e.state = packCounter(after)
	e.labelCounter(call.Counter[0].Database)
	s.labelPlain(e, call, after.Value)

	// End is wall time, but a cell expires by monotonic time. Converting an unchanged End again would
	// prolong the counter if the wall clock has been set back.
	if after.End != before.End {
		const maxMillis = math.MaxInt64 / int64(time.Millisecond)
		nowMillis := now.Wall / int64(time.Millisecond)
		millisLeft := min(after.End-nowMillis, maxMillis)
		e.expires = expiry(now.Mono, time.Duration(millisLeft)*time.Millisecond)
		s.noteCounterWritten(now, call.Subject)
	}
	s.markDirty(e)
	return nil
}

// labelPlain updates the label of a plain counter that call has set to value.
func (s *shard) labelPlain(e *cell, call *Call, value int64) {
	switch {
	case call.origin() > e.origin(): // an earlier release has stored Envoy's counter as a Redis key
		s.relabel(e, call.origin(), call.plainLabel())
	case call.origin() == OriginEnvoy && (s.unlabeled > 0 || call.Conserve):
		s.correctLabel(e, call, call.plainLabel())
	}
	if !e.essential() {
		e.setRank(rankOfValue(value))
	}
}
