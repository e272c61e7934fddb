package limitertest

import (
	"math"
	"math/big"
	"time"

	"github.com/murmurate/murmurate/limiter"
)

// Oracle is a slow reference implementation of [limiter.Table.Do]. It counts in rational numbers,
// and finds each wait by binary search. It never drops a counter, so its memory is unbounded. All
// subjects share one clock, which never runs backward.
//
// It does not model leases, [limiter.Concurrency] limits, or a bucket whose count or burst is
// lowered while it is in use.
//
// An Oracle is not safe for concurrent use. Create one with [NewOracle].
type Oracle struct {
	now       limiter.Instant
	counters  map[counterID]counter
	holds     oracleHolds
	cooldowns map[counterID]cooldown
	settled   map[receiptPart]bool
	// refundable has the Instant.Mono until which the refund of a charge can end a cooldown.
	refundable map[counterID]map[limiter.ReceiptID]int64
}

// receiptPart identifies one subject's part of a receipt. Each part is settled separately.
type receiptPart struct {
	id      limiter.ReceiptID
	subject limiter.Subject
}

type counterID struct {
	subject   limiter.Subject
	tag       uint64
	algorithm limiter.Algorithm
}

// counter records usage for one algorithm.
type counter interface {
	// used returns the units that count against the limit d ns after now, if nothing more is charged.
	// It never increases with d.
	used(now limiter.Instant, d *big.Int, l *limiter.Limit) *big.Rat
	// charge adds cost units. id is zero for a charge without a receipt.
	charge(now limiter.Instant, l *limiter.Limit, cost int64, id limiter.ReceiptID)
	// refund removes up to the given units from the charge with that ID, if they still count.
	refund(now limiter.Instant, l *limiter.Limit, id limiter.ReceiptID, units int64)
	clone() counter
}

// NewOracle returns an Oracle without counters.
func NewOracle() *Oracle {
	return &Oracle{
		now:        limiter.Instant{Mono: math.MinInt64, Wall: math.MinInt64},
		counters:   make(map[counterID]counter),
		holds:      oracleHolds{open: make(map[limiter.HoldID]oracleHold), ended: make(map[limiter.HoldID]bool)},
		cooldowns:  make(map[counterID]cooldown),
		settled:    make(map[receiptPart]bool),
		refundable: make(map[counterID]map[limiter.ReceiptID]int64),
	}
}

// Do decides call at now and fills results, one for each charge. The call and its limits must be
// valid, and each new hold or receipt needs an unused ID. Unlike in a table, receipts never expire.
func (o *Oracle) Do(now limiter.Instant, call *limiter.Call, results []limiter.Result) {
	o.now.Mono = max(o.now.Mono, now.Mono)
	o.now.Wall = max(o.now.Wall, now.Wall)
	o.holds.dropExpired(o.now)
	if call.Op == limiter.Settle {
		o.settle(call, results)
		return
	}
	confirms := call.Op == limiter.Confirm && !o.holds.ended[call.Hold]
	if call.Op == limiter.Confirm || call.Op == limiter.Cancel {
		o.holds.end(call.Hold)
	}
	admitted := true
	for i := range call.Charges {
		c := &call.Charges[i]
		if call.Op == limiter.Reset {
			delete(o.counters, idOf(call, c))
			delete(o.cooldowns, idOf(call, c))
			delete(o.refundable, idOf(call, c))
		}
		results[i] = o.evaluate(call, c)
		admitted = admitted && results[i].Allowed
		if confirms {
			admit(&results[i], 0)
		}
	}
	switch {
	case call.Op == limiter.Hold && admitted:
		o.holds.add(o.now, call)
	case call.Op == limiter.Take && admitted, confirms:
		for i := range call.Charges {
			if c := &call.Charges[i]; c.Cost > 0 {
				o.counter(call, c).charge(o.now, c.Limit, c.Cost, call.Receipt)
			}
		}
	case call.Op == limiter.Hold, call.Op == limiter.Take:
		o.startCooldowns(call, results)
		return
	default:
		return
	}
	for i := range call.Charges {
		if c := &call.Charges[i]; c.Cost > 0 {
			delay := results[i].Delay
			results[i] = o.evaluate(call, c)
			admit(&results[i], delay)
			o.keepRefundable(idOf(call, c), call.Receipt, results[i].ResetAfter)
		}
	}
}

// admit marks r as allowed with the given delay, and keeps its description of the counter.
func admit(r *limiter.Result, delay time.Duration) {
	r.Allowed = true
	r.Contended = false
	r.Cooling = false
	r.RetryAfter = 0
	r.Delay = delay
}

// settle charges or refunds the difference between the actual and the estimated cost. Repeating it
// changes nothing.
func (o *Oracle) settle(call *limiter.Call, results []limiter.Result) {
	part := receiptPart{call.Receipt, call.Subject}
	for i := range call.Charges {
		c := &call.Charges[i]
		switch more := c.Cost - call.Charged; {
		case o.settled[part]:
		case more > 0:
			o.counter(call, c).charge(o.now, c.Limit, o.cappedCost(call, c, more), limiter.ReceiptID{})
		default:
			o.counter(call, c).refund(o.now, c.Limit, call.Receipt, -more)
			o.reduceShortfall(idOf(call, c), call.Receipt, -more)
		}
		results[i] = o.evaluate(call, c)
		admit(&results[i], 0)
		results[i].Repeated = o.settled[part]
	}
	o.settled[part] = true
}

// cappedCost returns the largest part of cost after which a bucket admits a call
// of cost 1 within the default debt cap.
func (o *Oracle) cappedCost(call *limiter.Call, c *limiter.Charge, cost int64) int64 {
	b, isBucket := o.counter(call, c).(*bucketCounter)
	if !isBucket || c.Limit.Count == 0 {
		return cost
	}
	room := drained(big.NewInt(int64(c.Limit.DefaultMaxDebt())), c.Limit)
	room.Add(room, rat(c.Limit.Capacity()-1)).Sub(room, b.used(o.now, new(big.Int), c.Limit))
	if room.Cmp(rat(cost)) >= 0 {
		return cost
	}
	return max(new(big.Int).Quo(room.Num(), room.Denom()).Int64(), 0)
}

func idOf(call *limiter.Call, c *limiter.Charge) counterID {
	return counterID{call.Subject, c.Tag, c.Limit.Algorithm}
}

func (o *Oracle) counter(call *limiter.Call, c *limiter.Charge) counter {
	id := idOf(call, c)
	if o.counters[id] == nil {
		o.counters[id] = newCounter(c.Limit.Algorithm)
	}
	return o.counters[id]
}

// evaluate returns the result for c as if all open holds had been charged. It charges nothing.
func (o *Oracle) evaluate(call *limiter.Call, c *limiter.Charge) limiter.Result {
	counter := o.counter(call, c)
	held := o.holds.units(idOf(call, c))
	cool := o.cooldownLeft(call, c)
	if held == 0 {
		return o.evaluateCounter(counter, c, cool)
	}
	withHolds := counter.clone()
	withHolds.charge(o.now, c.Limit, held, limiter.ReceiptID{})
	r := o.evaluateCounter(withHolds, c, cool)
	r.Contended = !r.Allowed && o.evaluateCounter(counter, c, cool).Allowed
	return r
}

// evaluateCounter returns the result for c on a counter with cool ns of cooldown left.
func (o *Oracle) evaluateCounter(counter counter, c *limiter.Charge, cool *big.Int) limiter.Result {
	l := c.Limit
	needed := max(c.Cost, 1)
	cooled := func(d *big.Int) bool { return d.Cmp(cool) >= 0 }
	room := func(d *big.Int) *big.Rat {
		return new(big.Rat).Sub(rat(l.Capacity()), counter.used(o.now, d, l))
	}
	waitFor := func(units int64) time.Duration {
		if units > l.Capacity() {
			return limiter.Never
		}
		return shortestWait(func(d *big.Int) bool { return cooled(d) && room(d).Cmp(rat(units)) >= 0 })
	}

	r := limiter.Result{Limit: l.Count, Cooling: cool.Sign() > 0}
	if cooled(new(big.Int)) {
		r.Remaining = max(floor(room(new(big.Int))), 0)
	}
	if l.Algorithm.Windowed() {
		r.Excess = max(-floor(room(new(big.Int))), 0)
	}
	r.RetryAfter = waitFor(needed)
	r.Allowed = r.RetryAfter == 0
	r.ResetAfter = shortestWait(func(d *big.Int) bool { return cooled(d) && counter.used(o.now, d, l).Sign() == 0 })
	if r.ResetAfter > 0 || l.Count == 0 {
		r.NextUnit = waitFor(r.Remaining + 1)
	}
	if r.Allowed && c.Cost > 0 && l.Algorithm == limiter.LeakyBucket {
		ahead := new(big.Rat).Add(counter.used(o.now, new(big.Int), l), rat(c.Cost-1))
		r.Delay = shortestWait(func(d *big.Int) bool { return drained(d, l).Cmp(ahead) >= 0 })
	}
	return r
}

// shortestWait returns the smallest number of ns for which enough is true, or the maximum duration
// if there is none. enough must be monotonic.
func shortestWait(enough func(*big.Int) bool) time.Duration {
	if enough(new(big.Int)) {
		return 0
	}
	low := int64(0)              // too short
	high := int64(math.MaxInt64) // assumed to be enough
	for high-1 > low {
		middle := low + int64(uint64(high-low)/2)
		if enough(big.NewInt(middle)) {
			high = middle
		} else {
			low = middle
		}
	}
	return time.Duration(high)
}

func rat(n int64) *big.Rat { return new(big.Rat).SetInt64(n) }

// floor rounds r down.
func floor(r *big.Rat) int64 {
	return new(big.Int).Div(r.Num(), r.Denom()).Int64() // Euclidean, and denominators are positive
}

// drained returns the units that a bucket drains in d ns.
func drained(d *big.Int, l *limiter.Limit) *big.Rat {
	rate := big.NewRat(l.Count, int64(l.Period))
	return rate.Mul(rate, new(big.Rat).SetInt(d))
}

// since returns to + d - from.
func since(from, to int64, d *big.Int) *big.Int {
	n := new(big.Int).Sub(big.NewInt(to), big.NewInt(from))
	return n.Add(n, d)
}
