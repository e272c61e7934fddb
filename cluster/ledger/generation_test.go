package ledger

import (
	"testing"
	"time"

	"github.com/murmurate/murmurate/limiter"
)

func TestOnlyEarlierGenerationsAreDeleted(t *testing.T) {
	for name, c := range map[string]struct {
		// known is the generation that the owner knows at each sweep. The counter is of generation 5.
		known []uint64
		inUse bool
		want  int64
	}{
		"a later reset":                   {known: []uint64{6, 6, 6}, want: 0},
		"the current reset":               {known: []uint64{5, 5, 5}, want: 3},
		"the owner has not heard of it":   {known: []uint64{4, 4, 4}, want: 3},
		"a restore brings it back":        {known: []uint64{6, 6, 5, 5, 5}, want: 3},
		"another node still counts in it": {known: []uint64{6, 6, 6, 6}, inUse: true, want: 3},
	} {
		t.Run(name, func(t *testing.T) {
			d := newDesk(t)
			scoped := func(op limiter.Op) *limiter.Call {
				call := d.call(op, 3)
				call.Stamp.Scope = limiter.CounterScope{Policy: 1, Generation: 5}
				return call
			}
			d.do(scoped(limiter.Take))
			for _, number := range c.known {
				d.pass(30 * time.Second)
				d.SetGenerations(d.now, map[uint64]Resets{1: {number}, 2: {9}})
				d.Sweep(d.now)
				if c.inUse {
					d.begin(scoped(limiter.Peek))
				}
			}
			if inTable := d.options.Table.Len() > 0; inTable != (c.want > 0) {
				t.Errorf("the table has the counter: %v", inTable)
			}
			d.write(nil)
			d.restart()
			d.wantUsed(c.want)
		})
	}
}

func TestPeekGivesAMigratedCounterItsScope(t *testing.T) {
	d := newDesk(t)
	lifetime := deskQuota
	lifetime.Align = limiter.AlignCalendar
	lifetime.Calendar = limiter.Lifetime
	peek := d.call(limiter.Peek, 1)
	peek.Charges[0].Limit = &lifetime
	peek.Stamp.Scope = limiter.CounterScope{Policy: 1}
	key := peek.Charges[0].ID(peek.Subject)
	d.stored[key] = Value{End: never, Units: 100}
	d.restart()
	d.do(peek)
	if got := d.stored[key]; got.Scope() != peek.Stamp.Scope || got.Units != 100 {
		t.Errorf("stored %+v", got)
	}
}
