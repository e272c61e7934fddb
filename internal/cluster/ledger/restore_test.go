package ledger

import (
	"slices"
	"testing"
	"time"

	"github.com/murmurate/murmurate/internal/durable"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/limiter"
)

func TestRestoreKeepsOneWholeEntryForEachCounter(t *testing.T) {
	for _, order := range [][]int{{0, 1, 2}, {2, 1, 0}} {
		d := newDesk(t)
		call := d.call(limiter.Peek, 1)
		key := call.Charges[0].ID(call.Subject)
		p := d.partitionOf(key.Subject)
		end := d.now.Wall + int64(time.Minute)
		extra := Value{}.withFields(3, durable.Scope{Policy: 1, Generation: 2}).Extra + "a later field"
		laterKind := Entry{Key{Subject: key.Subject, Algorithm: 0x7f}, Value{End: never, Extra: "a later kind"}}
		entries := []Entry{{key, Value{End: end, Units: 5, Extra: extra}}, {key.Untagged(), Value{End: end, Units: 9}}, laterKind}
		for _, i := range order {
			_, err := d.Restore(d.now, p, entries[i:i+1], true, make([]bool, 1))
			testkit.Must(t, err)
		}
		d.write(nil)
		d.restart()

		got, err := d.Export(d.now, p)
		want := []Entry{{key, Value{End: end, Units: 9, Extra: extra}}, laterKind}
		if err != nil || !slices.Equal(got, want) || d.Counters() != 1 {
			t.Errorf("order %v: %d counters, %+v, %v", order, d.Counters(), got, err)
		}
	}
}

func TestRestoreKeepsASubtractionFromACheckWithoutEstimate(t *testing.T) {
	d := newDesk(t)
	check := listed(d.attempt(0))
	d.do(check, listed(d.adjustment(-50, 1)))
	p := d.partitionOf(check.Subject)
	saved, err := d.Export(d.now, p)
	testkit.Must(t, err)
	d.do(listed(d.settlement(check, 80)))
	d.wantPeriods("0=30")

	_, err = d.Restore(d.now, p, saved, true, make([]bool, len(saved)))
	testkit.Must(t, err)
	d.wantPeriods("0=30")
}

func TestRestoreDoesNotBringBackAVoidedCheck(t *testing.T) {
	d := newDesk(t)
	check := listed(d.attempt(30))
	d.do(listed(d.call(limiter.Take, 5)), check)
	p := d.partitionOf(check.Subject)
	saved := testkit.Value(d.Export(d.now, p))
	testkit.Value(d.NoteBackup(d.now, p))
	d.do(listed(d.void(check)))

	testkit.Value(d.Restore(d.now, p, saved, true, make([]bool, len(saved))))
	d.wantUsed(5)
	d.do(listed(d.attempt(30))) // the caller tries its ID again
	d.wantUsed(35)
}

// Release 0.4 saves all entries that it does not know, as during a rolling upgrade.
func TestRestoreSkipsWhatRelease04SavesByMistake(t *testing.T) {
	d := newDesk(t)
	for _, kind := range []entryKind{kindOrigin, kindExported, kindVoided} {
		e := Entry{d.partitionKey(0, kind, 9), Value{End: never, Units: 1}}
		testkit.Value(d.Restore(d.now, 0, []Entry{e}, true, make([]bool, 1)))
		if !InBackups(e.Key.Algorithm) || d.Has(0) {
			t.Errorf("kind %#x: a file may have it: %v; restored: %v", uint8(kind), InBackups(e.Key.Algorithm), d.Has(0))
		}
	}
}
