package hotkey

import (
	"time"

	"github.com/murmurate/murmurate/limiter"
)

// contestedFor is how long the owner takes its turn like the others after one of them has
// been refused a lease.
const contestedFor = int64(2 * limiter.LoanLife)

// waryFor is how long a bucket lends only while it is at most half full, after a call was
// denied for want of tokens that were out, or at a great cost. Bursts and such costs need
// the whole bucket in one place; one that is so low has no whole to offer, and nothing runs over.
const waryFor = int64(10 * time.Second)

// Decide is table.Do on the node that has the counters, which sees to it that its leases
// harm nobody.
func (c *Cache) Decide(table *limiter.Table, now limiter.Instant, call *limiter.Call, results []limiter.Result) error {
	want := call.Loan.Want
	withheld := want > 0 && c.withholds(table, now, call, results)
	if withheld {
		call.Loan.Want = 0
	}
	err := table.Do(now, call, results)
	if withheld {
		call.Loan.Want = want
	}
	if err != nil {
		return err
	}
	if want > 0 && !withheld && results[0].Lent == 0 {
		c.refused(call, now.Mono)
	}
	if r := &results[0]; !r.Allowed && lends(call) && (r.Contended || great(&call.Charges[0])) {
		c.missed(call.Subject, now.Mono)
	}
	return nil
}

// withholds reports whether call is not to have the lease that it asks for.
func (c *Cache) withholds(table *limiter.Table, now limiter.Instant, call *limiter.Call, results []limiter.Result) bool {
	k := c.find(call.Subject)
	if k == nil || now.Mono >= k.wary.Load() {
		return false
	}
	half := call.Charges[0]
	half.Cost = half.Limit.Capacity()/2 + 1
	err := table.Look(now, &limiter.Call{Subject: call.Subject, Charges: []limiter.Charge{half}}, results[:1])
	return err == nil && (results[0].Allowed || results[0].Contended) // with what is out
}

// missed notes that a call was denied that might have passed without leases.
func (c *Cache) missed(subject limiter.Subject, now int64) {
	if k := c.enter(subject, now); k != nil {
		k.wary.Store(now + waryFor)
		k.need(now + waryFor)
	}
}

// refused notes that call has asked for a lease at now, and got none.
func (c *Cache) refused(call *limiter.Call, now int64) {
	k := c.enter(call.Subject, now)
	if k == nil {
		return
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	if call.Loan.ID != k.bucket.asking { // otherwise it is this node's own
		k.contested.Store(now + contestedFor)
		k.need(now + contestedFor)
	}
}

// Contested is until when other nodes are short of a subject whose counters this one has;
// 0 if they never were. Until then its own calls go through the Cache too, or it would take
// every token that they leave.
func (c *Cache) Contested(subject limiter.Subject) (until int64) {
	if k := c.find(subject); k != nil {
		return k.contested.Load()
	}
	return 0
}
