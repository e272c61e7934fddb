package ledger

import (
	"runtime"
	"testing"
	"time"

	"github.com/murmurate/murmurate/limiter"
)

func TestStoredSettlementOutlivesItsReceipt(t *testing.T) {
	d := newDesk(t)
	lifetime := deskQuota
	lifetime.Align = limiter.AlignCalendar
	lifetime.Calendar = limiter.Lifetime
	sweepAfter := func(days int) {
		d.pass(time.Duration(days) * 24 * time.Hour)
		d.options.Alone = false // only a cluster has shares
		d.Sweep(d.now)
		d.options.Alone = true
	}

	// The first receipt keeps an entry once it is settled, and the second does not. The third stays open.
	var settlements []*limiter.Call
	for n := range uint64(3) {
		check := d.call(limiter.Take, 10)
		check.Charges[0].Limit = &lifetime
		check.Receipt.Hi = n + 1
		d.do(check)
		settlement := d.shared(d.settlement(check, 25))
		settlement.Op = limiter.Settle
		settlement.Charges[0].Limit = &lifetime
		settlements = append(settlements, settlement)
		d.pass(time.Minute)
	}
	for range 2 {
		sweepAfter(3)
		d.do(settlements[:2]...)
		counter := settlements[0].Charges[0].ID(settlements[0].Subject)
		if used := d.Estimate(d.now, counter).Used; used != 60 {
			t.Errorf("%d units are used, want 60", used)
		}
	}
	sweepAfter(40)
	if d.calls != 0 {
		t.Errorf("%d entries are left", d.calls)
	}
}

func liveHeap() int64 {
	// A sync.Pool keeps the items of earlier tests alive until the second collection.
	runtime.GC()
	runtime.GC()
	var memory runtime.MemStats
	runtime.ReadMemStats(&memory)
	return int64(memory.HeapAlloc)
}

func TestBookOfConstantSizeDoesNotGrow(t *testing.T) {
	const books, entries, rounds = 128, 150, 15
	d := newDesk(t)
	m := New(Options{Table: d.options.Table, Partitions: books, Alone: true, MaxCalls: books * entries})
	replaceEntries := func(round uint64) {
		for i := round * entries; i < (round+1)*entries; i++ {
			for p := range books {
				b := &m.holding(p).storedBook
				m.setInMemory(b, newKey(kindCallID, limiter.Subject{}, i-entries), Value{})
				m.setInMemory(b, newKey(kindCallID, limiter.Subject{}, i), Value{End: never})
			}
			m.Sweep(d.now)
		}
	}
	empty := liveHeap()
	replaceEntries(0)
	first := liveHeap() - empty
	for round := range uint64(rounds) {
		replaceEntries(round + 1)
	}
	if last := liveHeap() - empty; last > first*5/4 {
		t.Errorf("the books have grown from %d to %d bytes", first, last)
	}
	runtime.KeepAlive(m)
}
