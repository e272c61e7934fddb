package limiter

import (
	"github.com/murmurate/murmurate/limiter/keyspace"
)

// execute runs an Execute. It changes nothing if it returns ErrFull.
func (s *shard) execute(now Instant, call *Call, results []Result) error {
	if call.Purpose == ForEstimate {
		s.readValues(now, call, results)
		return nil
	}

	p := call.Program
	tag := call.Subject.Lo
	results[0] = Result{Allowed: true}
	p.Step(now.Wall, func(key uint64) keyspace.Value { return s.loadKey(now, Subject{Hi: key, Lo: tag}) })
	if p.Status != keyspace.Busy { // a Busy program still needs its values, to run without the lock
		defer p.ReleaseTrees()
	}
	if p.Status != keyspace.Done {
		return nil
	}

	// Reserve room for all values before writing any, so that the program is stored whole or not at all.
	growth := 0
	for i := range p.Values {
		v := p.Values[i].Used(now.Wall, p.MaxLife)
		growth += entriesOf(&v) - entriesOf(&p.Loaded[i])
	}
	if growth > 0 {
		if !s.budget.reserveIn(redisAccount, growth) {
			return ErrFull
		}
		defer s.budget.release(growth) // writeValue takes what it needs
	}

	for i, key := range p.Keys {
		v := p.Values[i].Used(now.Wall, p.MaxLife)
		if v != p.Loaded[i] {
			onlyProlonged := p.Values[i] == p.Loaded[i]
			s.writeValue(now, Subject{Hi: key, Lo: tag}, v, onlyProlonged)
		}
	}
	return nil
}

// loadKey returns the value or plain counter of key.
func (s *shard) loadKey(now Instant, key Subject) keyspace.Value {
	if v := s.liveValue(now, key); v.Kind != keyspace.Missing {
		return v
	}
	c, _ := s.loadCounter(now, cellKeyOf(key, keyspace.CounterTag))
	return keyspace.FromCounter(c).At(now.Wall)
}

// readValues answers an Execute with the encoded values of its keys. A value that does not fit in
// the reply is reported as missing.
func (s *shard) readValues(now Instant, call *Call, results []Result) {
	p := call.Program
	results[0] = Result{Allowed: true}
	p.Status = keyspace.Done
	p.Reply = p.Reply[:0]

	const maxHeaderBytes = 24 // of an encoded value
	room := keyspace.MaxReplyBytes - len(p.Keys)*maxHeaderBytes
	for _, key := range p.Keys {
		v := s.loadKey(now, Subject{Hi: key, Lo: call.Subject.Lo})
		if v.Size() > room {
			v = keyspace.Value{}
		}
		room -= v.Size()
		p.Reply = v.Append(p.Reply)
	}
}

// updateValue runs an Update on a key that holds the value before. If that is not an integer, the
// answer is NeedsProgram. An estimate always gets that answer, because a node that cannot reach the
// owner must count on the same copy as its scripts.
func (s *shard) updateValue(now Instant, call *Call, results []Result, before keyspace.Value) {
	if before.Kind != keyspace.Integer || call.Purpose == ForEstimate {
		answerOps(call, results, keyspace.CounterResult{NeedsProgram: true})
		return
	}

	after := applyOps(now, call, results, before.Counter())
	v := keyspace.FromCounter(after).Used(now.Wall, call.Counter[0].MaxLife)
	if v != before {
		onlyProlonged := after == before.Counter()
		s.writeValue(now, call.Subject, v, onlyProlonged)
	}
}
