package hotkey

import (
	"time"

	"github.com/murmurate/murmurate/limiter"
)

// contestedFor is how long the owner's own calls go through the cache after it has refused another
// node a loan.
const contestedFor = int64(2 * limiter.LoanLife)

// restrictFor is how long lending is restricted after a denial that loans may have caused. Bursts
// and large costs need all tokens at the owner. A restricted bucket lends only while it is at most
// half full, when it could not serve a full burst anyway.
const restrictFor = int64(10 * time.Second)

// Decide calls table.Do on the key's owner. It withholds loans that could cause other calls to be
// denied, and records when other nodes compete for the key.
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
	if err != nil || (call.Tentative && !results[0].Allowed) {
		return err
	}
	if want > 0 && !withheld && results[0].Lent == 0 {
		c.recordRefusal(call, now.Mono)
	}
	if r := &results[0]; !r.Allowed && canLend(call) && (r.Contended || tooLargeToLend(&call.Charges[0])) {
		c.restrictLending(call.Subject, now.Mono)
	}
	return nil
}

// withholds reports whether call's loan must be refused: lending is restricted, and the bucket is
// more than half full.
func (c *Cache) withholds(table *limiter.Table, now limiter.Instant, call *limiter.Call, results []limiter.Result) bool {
	k := c.find(call.Subject)
	if k == nil || now.Mono >= k.restrictedUntil.Load() {
		return false
	}
	half := call.Charges[0]
	half.Cost = half.Limit.Capacity()/2 + 1
	err := table.Look(now, &limiter.Call{Subject: call.Subject, Charges: []limiter.Charge{half}}, results[:1])
	return err == nil && (results[0].Allowed || results[0].Contended) // lent tokens count as present
}

// restrictLending records a denial that loans may have caused; see restrictFor.
func (c *Cache) restrictLending(subject limiter.Subject, now int64) {
	if k := c.findOrAdd(subject, now); k != nil {
		k.restrictedUntil.Store(now + restrictFor)
		k.keep(now + restrictFor)
	}
}

// recordRefusal marks the key as contested if call, which got no loan, came from another node.
func (c *Cache) recordRefusal(call *limiter.Call, now int64) {
	k := c.findOrAdd(call.Subject, now)
	if k == nil {
		return
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	if call.Loan.ID != k.bucket.pending { // otherwise it is this node's own
		k.contestedUntil.Store(now + contestedFor)
		k.keep(now + contestedFor)
	}
}

// Contested returns the time until which other nodes compete for a subject that this node owns, or
// 0 if they never did. Until then the owner's own calls must go through the Cache too, or they
// would take every token while the others back off.
func (c *Cache) Contested(subject limiter.Subject) (until int64) {
	if k := c.find(subject); k != nil {
		return k.contestedUntil.Load()
	}
	return 0
}
