package share

import (
	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/limiter"
)

// A limit of 5 has no units to give each of 6 nodes, and a call can cost more than a
// node's share. Such a call is decided by the share's own counter with the capacity raised
// to the call's cost. It therefore passes only while the counter is unused, and uses up
// the share like any other charge.

// doFraction decides call in table against a fraction of its limits. It admits a key's first call
// even if the fraction is too small for it.
func doFraction(table *limiter.Table, now limiter.Instant, call *limiter.Call, results []limiter.Result, f Fraction) error {
	local, admits := reduceCall(call, f)
	if call.Conserve || cluster.Durable(call) {
		// The shares of these limits must never add up to more than the whole.
		return doReduced(table, now, call, local, admits, results)
	}

	// reduceCall has made the call a Peek if a share is empty. The loop gives such a share room.
	local.Op = call.Op
	var extra [limiter.MaxCharges]int64 // capacity beyond that of a call of cost 1
	for i := range min(len(call.Charges), len(extra)) {
		whole := call.Charges[i].Limit
		share := local.Charges[i].Limit
		units := firstUnits(call.Op, &call.Charges[i])
		fitsShare := admits[i] && share.Capacity() >= units
		if fitsShare || whole.Capacity() == 0 || !needsRoom(call.Charges[i]) {
			continue
		}

		if !admits[i] {
			// A bucket refills at its share of the rate, and by at least one unit a period.
			share.Count = max(share.Count, 1)
			setCapacity(share, 1)
		}
		extra[i] = units - share.Capacity()
		setCapacity(share, units)
		admits[i] = true

		// A second call does not exceed the whole limit, so its denial starts no cooldown.
		local.Patient = true
	}

	if err := doReduced(table, now, call, local, admits, results); err != nil {
		return err
	}

	// The extra capacity exists only for this call, so the results must not offer it to the next.
	for i := range results {
		r := &results[i]
		if r.Remaining < extra[i] {
			r.NextUnit = r.ResetAfter
		}
		r.Remaining = max(r.Remaining-extra[i], 0)
	}
	return nil
}

// firstUnits is the capacity that an unused counter needs to admit c. It is 1 if the
// cost does not matter, or if the whole limit would refuse it too.
func firstUnits(op limiter.Op, c *limiter.Charge) int64 {
	if op == limiter.Settle || c.Limit.Algorithm == limiter.Concurrency || c.Cost > c.Limit.Capacity() {
		return 1
	}
	return max(c.Cost, 1)
}

// setCapacity makes l admit that many units at once. A bucket keeps its rate.
func setCapacity(l *limiter.Limit, units int64) {
	switch algorithm := l.Algorithm.Properties(); {
	case algorithm.Queues:
		l.Burst = units - 1 // one more is in service
	case algorithm.Bucket:
		l.Burst = units
	default:
		l.Count = units
	}
}
