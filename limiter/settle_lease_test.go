package limiter_test

import (
	"errors"
	"testing"
	"time"

	"github.com/murmurate/murmurate/limiter"
)

// A lease's estimate can be settled before or after its release, whether it was acquired directly
// or through a hold.
func TestSettleLeaseEstimate(t *testing.T) {
	t.Parallel()
	units := &limiter.Limit{Name: "units", Algorithm: limiter.FixedWindow, Count: 100, Period: time.Hour, Align: limiter.AlignFirst}
	newCall := func(op limiter.Op, cost int64) *limiter.Call {
		call := leaseCall(op, 1, concurrencyLimit(2))
		call.Charges = append(call.Charges, limiter.Charge{Limit: units, Tag: units.Tag(), Cost: cost})
		call.Receipt.Lo = 7
		if op.OfHold() {
			call.Hold.Lo = 1
			call.Lapse = sec
		}
		return call
	}
	settle := callOf(limiter.Settle, testSubject, units, 81)
	settle.Receipt.Lo = 7
	settle.Charged = 10
	release := leaseCall(limiter.Release, 1, concurrencyLimit(2))
	for how, ops := range map[string][]limiter.Op{"at once": {limiter.Acquire}, "by a hold": {limiter.Hold, limiter.Occupy}} {
		for when, then := range map[string][]*limiter.Call{"during the lease": {settle, release}, "after it": {release, settle}} {
			table := newTable()
			for _, op := range ops {
				if r := do(t, table, epoch, newCall(op, 10)); !r.Allowed || r.Remaining != 1 {
					t.Errorf("%s, op %d: %+v", how, op, r)
				}
			}
			if n := table.Len(); n != 3 {
				t.Errorf("%s: %d entries, want those of a slot, a counter and an open charge", how, n)
			}
			for _, call := range then {
				do(t, table, epoch, call)
			}
			do(t, table, epoch, settle) // a repeat changes nothing
			results := make([]limiter.Result, 2)
			peek := newCall(limiter.Peek, 1)
			if err := table.Do(limiter.At(epoch), peek, results); err != nil || results[0].Remaining != 2 || results[1].Remaining != 19 {
				t.Errorf("%s, settled %s: %+v, %v", how, when, results, err)
			}
			if n := table.Len(); n != 1 {
				t.Errorf("%s, settled %s: %d entries, want that of the counter", how, when, n)
			}
		}
	}
}

func TestSlotsAreNotSettled(t *testing.T) {
	t.Parallel()
	call := leaseCall(limiter.Settle, 1, concurrencyLimit(1))
	call.Receipt.Lo = 1
	err := newTable().Do(limiter.At(epoch), call, make([]limiter.Result, 1))
	if callErr, ok := errors.AsType[*limiter.CallError](err); !ok || callErr.Field != "charges[0].limit" {
		t.Error(err)
	}
}
