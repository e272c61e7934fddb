package hotkey

import (
	"time"

	"github.com/murmurate/murmurate/limiter"
)

// A bucket that is asked for more than it earns stays empty, so it lends nothing, and each
// token costs every node a message. Nodes that have been denied therefore pause between
// their questions, and deny meanwhile, until it is a quarter full and one of them gets a
// lease. They do so only while the bucket cannot be more than half full: the tokens that
// they leave are spent a moment later, and none runs over.

// ration is how a node holds back. The zero value does not.
type ration struct {
	// scarce is until when the bucket is at most half full, if it was emptied.
	scarce int64
	// next is when the owner is asked again.
	next int64
}

// rest is how long the pause lasts from now; 0 or less if there is none.
func (r ration) rest(now int64) time.Duration { return time.Duration(min(r.next, r.scarce) - now) }

// pause sets the time for the question after the one that is asked now: 10 to 20 ms, by
// chance so that no node is always first, and before an emptied bucket is half full.
func (b *bucket) pause(now int64) {
	most := min(slice, int64(b.limit.RefillTime(b.limit.Capacity()/5)))
	b.ration.next = now + most - int64(b.asking.Hi%uint64(most/2+1))
}

// reckon goes by what the owner has said to the question that was asked at that time.
func (b *bucket) reckon(asked int64) {
	burst := b.limit.Capacity()
	emptied := !b.said.Allowed || asked < b.ration.scarce
	// Where a quarter takes long to refill, all would be denied for as long.
	if !emptied || b.limit.RefillTime(burst/4) > limiter.LoanLife {
		b.ration = ration{}
		return
	}
	b.ration.scarce = asked + int64(b.limit.RefillTime(burst/2-b.said.Remaining))
	if b.said.Lent > 0 {
		b.ration.next = 0
	}
}

// pauses denies q if the owner is not to be asked yet, and reports whether it does.
func (b *bucket) pauses(q *Question) bool {
	wait := b.ration.rest(q.At)
	if wait <= 0 {
		return false
	}
	r := &q.Results[0]
	*r = aged(b.said, q.At-b.heard, limiter.SourceDeniedCache)
	lacks := q.Call.Charges[0].Cost - b.said.Remaining
	r.Allowed, r.Contended, r.Remaining, r.NextUnit = false, false, 0, wait
	r.RetryAfter = max(wait, b.limit.RefillTime(lacks)-time.Duration(q.At-b.heard))
	r.ResetAfter = max(r.ResetAfter, r.RetryAfter)
	return true
}
