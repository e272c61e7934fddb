package limitertest

import (
	"math"
	"math/big"
	"time"

	"github.com/murmurate/murmurate/limiter"
)

// cooldown records a cooldown that a denial started. It ends after the duration that the current
// call asks for, or after longest if that is shorter. Its record does not expire.
type cooldown struct {
	began   int64 // Instant.Mono
	longest time.Duration
	// shortfall is the number of units that the first denied call lacked, minus those refunded since.
	shortfall int64
}

// cooldownLeft returns the remaining cooldown of c in ns. It lengthens a running cooldown if c asks
// for a longer one.
func (o *Oracle) cooldownLeft(call *limiter.Call, c *limiter.Charge) *big.Int {
	cool, began := o.cooldowns[idOf(call, c)]
	left := since(o.now.Mono, cool.began, big.NewInt(int64(min(c.Cooldown, cool.longest))))
	if !began || left.Sign() <= 0 {
		return new(big.Int)
	}
	cool.longest = max(cool.longest, c.Cooldown)
	o.cooldowns[idOf(call, c)] = cool
	return since(o.now.Mono, cool.began, big.NewInt(int64(c.Cooldown)))
}

// startCooldowns starts or extends the cooldowns of the limits that denied call, and updates their
// results.
func (o *Oracle) startCooldowns(call *limiter.Call, results []limiter.Result) {
	if call.Patient {
		return
	}
	active := false
	for i := range call.Charges {
		active = active || o.cooldownLeft(call, &call.Charges[i]).Sign() > 0
	}
	for i := range call.Charges {
		c := &call.Charges[i]
		r := &results[i]
		exhausted := !r.Allowed && !r.Contended && r.RetryAfter != limiter.Never
		if !exhausted || c.Cost == 0 || c.Cooldown == 0 || (active && !c.Extend) {
			continue
		}
		id := idOf(call, c)
		shortfall := o.cooldowns[id].shortfall
		if !r.Cooling {
			shortfall = min(c.Cost-r.Remaining, math.MaxUint16)
			for receipt, until := range o.refundable[id] {
				if until > o.now.Mono {
					o.keepRefundable(id, receipt, c.Cooldown)
				}
			}
		}
		o.cooldowns[id] = cooldown{o.now.Mono, c.Cooldown, shortfall}
		*r = o.evaluate(call, c)
	}
}

// keepRefundable records that a refund of the charge can end a cooldown during the next d, plus the
// table's expiry margin.
func (o *Oracle) keepRefundable(id counterID, receipt limiter.ReceiptID, d time.Duration) {
	if o.refundable[id] == nil {
		o.refundable[id] = make(map[limiter.ReceiptID]int64)
	}
	d = min(d, limiter.ReceiptLife)
	until := o.now.Mono + int64(d+d/512+time.Second)
	if before, known := o.refundable[id][receipt]; !known || before < until {
		o.refundable[id][receipt] = until
	}
}

// reduceShortfall credits a refund to the counter's cooldown, which ends once its whole shortfall
// is refunded.
func (o *Oracle) reduceShortfall(id counterID, receipt limiter.ReceiptID, units int64) {
	cool, began := o.cooldowns[id]
	if until, known := o.refundable[id][receipt]; !began || !known || until <= o.now.Mono || units == 0 {
		return
	}
	cool.shortfall -= units
	if cool.shortfall > 0 {
		o.cooldowns[id] = cool
	} else {
		delete(o.cooldowns, id)
	}
}
