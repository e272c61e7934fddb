package countercall

import (
	"slices"
	"time"

	"github.com/murmurate/murmurate/internal/counter"
	"github.com/murmurate/murmurate/internal/keyspace"
	"github.com/murmurate/murmurate/limiter"
)

// MaxOps is the most operations that one call can have.
const MaxOps = limiter.MaxCharges

// placeholders are the charges of every call. They give code that looks at any call one
// result for each operation, a limit that is not durable, and the tag to prefetch.
// Nothing may change them.
var placeholders = [...][]limiter.Charge{
	limiter.OriginRedis: placeholdersOf(limiter.OriginRedis),
	limiter.OriginEnvoy: placeholdersOf(limiter.OriginEnvoy),
}

func placeholdersOf(o limiter.Origin) []limiter.Charge {
	limit := &limiter.Limit{Algorithm: limiter.SlidingWindow, Period: time.Second}
	return slices.Repeat([]limiter.Charge{{Limit: limit, Tag: counter.Tag, Origin: o}}, MaxOps)
}

// New returns the call that runs 1 to [MaxOps] operations on the counter of subject. Any origin
// but Envoy means Redis. Deciding the call sets the Result of each element of ops.
func New(o limiter.Origin, subject limiter.Subject, ops []counter.Op) limiter.Call {
	n := len(ops)
	return limiter.Call{Op: limiter.Update, Subject: subject, Counter: ops, Charges: placeholders[max(o, limiter.OriginRedis)][:n:n]}
}

// SetGroup puts the counter of a call from [New] into a group. The call then needs charges of its
// own, which SetGroup appends to buf. It returns the extended buf.
func SetGroup(call *limiter.Call, group uint32, buf []limiter.Charge) []limiter.Charge {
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

// Execute returns the call that runs p on keys with the given limiter.Subject.Lo. It has one result.
func Execute(tag uint64, p *keyspace.Program) limiter.Call {
	return limiter.Call{Op: limiter.Execute, Subject: limiter.Subject{Lo: tag}, Program: p, Charges: placeholders[limiter.OriginRedis][:1:1]}
}

// Get returns the call that reads the counter of subject. Its answer is in Counter[0].Result.
func Get(subject limiter.Subject, purpose limiter.Purpose) *limiter.Call {
	var get struct { // one allocation for both
		call limiter.Call
		ops  [1]counter.Op
	}
	get.ops[0].Kind = counter.Get
	get.call = New(limiter.OriginRedis, subject, get.ops[:])
	get.call.Purpose = purpose
	return &get.call
}
