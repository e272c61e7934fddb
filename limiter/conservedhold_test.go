package limiter

import (
	"testing"
	"time"
)

// Between a hold of 6 units out of 10 and its confirmation, something else happens to the key.
func TestAConservedHoldIsCheckedAgain(t *testing.T) {
	t.Parallel()
	reportOf := func(units int64) func(*Call) {
		return func(c *Call) {
			c.Op = Confirm
			c.Purpose = ForReconcile
			c.Number = BatchNumber{Sequence: 1, Batch: 1}
			c.Charges[0].Cost = units
		}
	}
	pause := func(c *Call) {
		c.Op = Pause
		c.TTL = time.Minute
	}

	for _, row := range []struct {
		name      string
		meanwhile func(*Call)
		conserve  bool
		admitted  bool
	}{
		{"reported escrow leaves room", reportOf(4), true, true},
		{"reported escrow takes the room", reportOf(5), true, false},
		{"an available limit keeps its promise", reportOf(5), false, true},
		{"a pause changes no count", pause, true, true},
	} {
		for _, algorithm := range []Algorithm{TokenBucket, FixedWindow, SlidingWindow, SlidingLog} {
			table := NewTestTable(TableOptions{})
			limit := Limit{Algorithm: algorithm, Count: 10, Period: time.Hour}
			do := func(prepare func(*Call)) bool {
				call := Call{Subject: Subject{Lo: 1}, Conserve: row.conserve, Charges: []Charge{{Limit: &limit, Tag: limit.Tag(), Cost: 6}}}
				prepare(&call)
				results := make([]Result, 1)
				if err := table.Do(Instant{Mono: 1, Wall: 1}, &call, results); err != nil {
					t.Fatal(err)
				}
				return results[0].Allowed
			}

			held := do(func(c *Call) {
				c.Op = Hold
				c.Hold = HoldID{Lo: 1}
				c.Lapse = time.Second
			})
			do(row.meanwhile)
			confirmed := do(func(c *Call) {
				c.Op = Confirm
				c.Hold = HoldID{Lo: 1}
				c.Recheck = true
			})
			if !held || confirmed != row.admitted {
				t.Errorf("%v, %s: held %t and confirmed %t, want true and %t", algorithm, row.name, held, confirmed, row.admitted)
			}
		}
	}
}
