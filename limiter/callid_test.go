package limiter_test

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/limiter"
)

func withID(call *limiter.Call, id uint64) *limiter.Call {
	call.ID = limiter.CallID{Lo: id}
	return call
}

// The model is a map of the admitted IDs. The counter moves between tables meanwhile.
func TestIDsFollowTheModel(t *testing.T) {
	type admission struct{ at, cost int64 }
	l := &limiter.Limit{Algorithm: limiter.FixedWindow, Count: 150, Period: 1000 * time.Hour, Align: limiter.AlignFirst}
	options := limiter.TableOptions{MaxKeys: 10, Partitions: 1}
	for seed := range uint64(30) {
		rng := rand.New(rand.NewPCG(seed, 0))
		table := limiter.NewTestTable(options)
		admitted := make(map[uint64]admission)
		used := int64(0)
		now := epoch
		for step := range uint64(400) {
			now += rng.Int64N(20) * int64(time.Second)
			switch rng.IntN(10) {
			case 0:
				state := table.Withdraw(limiter.At(now), 0)
				table = limiter.NewTestTable(options)
				testkit.Must(t, table.Deposit(limiter.At(now), 0, state))
			case 1:
				table.Sweep(limiter.At(now), 1<<20)
			}
			id := 1 + rng.Uint64N(30)
			cost := 1 + rng.Int64N(2)
			first, known := admitted[id]
			known = known && now-first.at < int64(10*time.Minute)
			allowed := (known && first.cost == cost) || (!known && used+cost <= l.Count)
			if allowed && !known {
				admitted[id] = admission{now, cost}
				used += cost
			}
			call := withID(callOf(limiter.Take, testSubject, l, cost), id)
			if rng.IntN(2) == 0 {
				call.Op = limiter.Hold
				call.Hold = limiter.HoldID{Lo: step + 1}
				call.Lapse = time.Second
			}
			r := do(t, table, now, call)
			if call.Op == limiter.Hold && r.Allowed {
				call.Op = limiter.Confirm
				r = do(t, table, now, call)
			}
			if r.Allowed != allowed || r.Repeated != known || r.Remaining != l.Count-used {
				t.Fatalf("seed %d, step %d: got %+v, want allowed %v, repeated %v, %d left", seed, step, r, allowed, known, l.Count-used)
			}
		}
	}
}

func TestFloodOfIDsDeniesNobody(t *testing.T) {
	const flood = 40_000
	l := &limiter.Limit{Algorithm: limiter.FixedWindow, Count: 1 << 30, Period: time.Hour}
	table := limiter.NewTestTable(limiter.TableOptions{MaxKeys: 1})
	for id := range uint64(flood) {
		if r := do(t, table, epoch, withID(callOf(limiter.Take, testSubject, l, 1), id+1)); !r.Allowed || r.Repeated {
			t.Fatalf("call %d: %+v", id, r)
		}
	}
	for id, want := range map[uint64]bool{1: false, flood - 17_000: false, flood - 16_000: true, flood: true} {
		if r := do(t, table, epoch, withID(callOf(limiter.Peek, testSubject, l, 1), id)); r.Repeated != want {
			t.Errorf("ID %d is remembered: %v, want %v", id, r.Repeated, want)
		}
	}
	if table.Len() != 1 {
		t.Errorf("%d entries of MaxKeys are taken, want 1", table.Len())
	}
}

func TestReconciledCallWithKnownIDIsFree(t *testing.T) {
	l := &limiter.Limit{Algorithm: limiter.FixedWindow, Count: 10, Period: time.Hour}
	table := newTable()
	do(t, table, epoch, withID(callOf(limiter.Take, testSubject, l, 1), 1))
	for i, c := range []struct {
		id   uint64
		left int64
	}{{1, 9}, {2, 8}, {2, 8}} {
		call := withID(callOf(limiter.Confirm, testSubject, l, 1), c.id)
		call.Purpose = limiter.ForReconcile
		call.Number = limiter.BatchNumber{Sequence: 1, Place: uint64(i)}
		if r := do(t, table, epoch, call); r.Remaining != c.left {
			t.Errorf("call %d leaves %d, want %d", i, r.Remaining, c.left)
		}
	}
}

func TestRefundSparesRepeatedCall(t *testing.T) {
	l := &limiter.Limit{Algorithm: limiter.FixedWindow, Count: 10, Period: time.Hour}
	table := newTable()
	for i, step := range []struct {
		op   limiter.Op
		left int64
	}{{limiter.Take, 9}, {limiter.Refund, 10}, {limiter.Take, 9}, {limiter.Take, 9}, {limiter.Refund, 9}} {
		if r := do(t, table, epoch, withID(callOf(step.op, testSubject, l, 1), 1)); r.Remaining != step.left {
			t.Errorf("step %d leaves %d, want %d", i, r.Remaining, step.left)
		}
	}
}
