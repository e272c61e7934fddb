package limiter

import (
	"slices"
	"time"

	"github.com/murmurate/murmurate/limiter/keyspace"
)

// This file puts operations on a plain counter, or a Redis program, into a Call,
// so that they take the same route as any check.
//
// Such a call receives its own outcome: each keyspace.CounterOp gets its Result, and a keyspace.Program its
// Status and Reply. The outcome is valid only if the call returns no error. The call's Results
// are always allowed, and only their Source has a meaning.

// MaxCounterOps is the most operations that one call can have.
const MaxCounterOps = MaxCharges

// placeholders are the charges of every call. They give code that looks at any call one
// result for each operation, a limit that is not durable, and the tag to prefetch.
// Nothing may change them.
var placeholders = [...][]Charge{
	OriginRedis: placeholdersOf(OriginRedis),
	OriginEnvoy: placeholdersOf(OriginEnvoy),
}

func placeholdersOf(o Origin) []Charge {
	limit := &Limit{Algorithm: SlidingWindow, Period: time.Second}
	return slices.Repeat([]Charge{{Limit: limit, Tag: keyspace.CounterTag, Origin: o}}, MaxCounterOps)
}

// NewUpdate returns the call that runs 1 to [MaxCounterOps] operations on the counter of subject. Any origin
// but Envoy means Redis. Deciding the call sets the Result of each element of ops.
func NewUpdate(o Origin, subject Subject, ops []keyspace.CounterOp) Call {
	n := len(ops)
	return Call{Op: Update, Subject: subject, Counter: ops, Charges: placeholders[max(o, OriginRedis)][:n:n]}
}

// SetCounterGroup puts the counter of a call from [NewUpdate] into a group. The call then needs charges of its
// own, which SetCounterGroup appends to buf. It returns the extended buf.
func SetCounterGroup(call *Call, group uint32, buf []Charge) []Charge {
	if group == 0 {
		return buf
	}
	from := len(buf)
	for _, c := range call.Charges {
		c.Group = group
		buf = append(buf, c)
	}
	call.Charges = slices.Clip(buf[from:])
	return buf
}

// NewExecute returns the call that runs p on keys with the given Subject.Lo. It has one result.
func NewExecute(tag uint64, p *keyspace.Program) Call {
	return Call{Op: Execute, Subject: Subject{Lo: tag}, Program: p, Charges: placeholders[OriginRedis][:1:1]}
}

// NewGet returns the call that reads the counter of subject. Its answer is in Counter[0].Result.
func NewGet(subject Subject, purpose Purpose) *Call {
	var get struct { // one allocation for both
		call Call
		ops  [1]keyspace.CounterOp
	}
	get.ops[0].Kind = keyspace.OpGet
	get.call = NewUpdate(OriginRedis, subject, get.ops[:])
	get.call.Purpose = purpose
	return &get.call
}
