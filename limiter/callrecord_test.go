package limiter

import (
	"fmt"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/murmurate/murmurate/internal/testkit"
)

// A table that crashes at any point, and then has only its durable counter and its call records,
// answers like one that does not.
func TestCallRecordsReplaceWhatACrashLoses(t *testing.T) {
	t.Parallel()
	quota := &Limit{Name: "q", Algorithm: Quota, Count: 1000, Period: 24 * time.Hour, Durable: true}
	rapid.Check(t, func(t *rapid.T) {
		table := NewTestTable(TableOptions{MaxKeys: 100})
		model := NewTestTable(TableOptions{MaxKeys: 100})
		stored := make(map[CounterID]Window)
		at := int64(time.Hour)
		subject := Subject{Hi: 1, Lo: 2}
		var receipts []Call
		for step := range uint64(30) {
			at += int64(rapid.SampledFrom([]time.Duration{0, time.Second, 67 * time.Second}).Draw(t, "pause"))
			call := Call{Subject: subject, Charges: []Charge{{Limit: quota, Tag: quota.Tag(), Cost: rapid.Int64Range(1, 3).Draw(t, "cost")}}}
			counter := call.Charges[0].ID(subject)
			switch rapid.IntRange(0, 2).Draw(t, "kind") {
			case 0:
				call.Receipt = ReceiptID{Hi: 7, Lo: step + 1}
				receipts = append(receipts, call)
			case 1:
				call.ID = CallID{Hi: rapid.Uint64Range(1, 3).Draw(t, "id")}
			default:
				if len(receipts) > 0 {
					first := rapid.SampledFrom(receipts).Draw(t, "receipt")
					call.Op = Settle
					call.Receipt = first.Receipt
					call.Charged = first.Charges[0].Cost
				}
			}
			if rapid.Bool().Draw(t, "crash") {
				w := table.Window(counter)
				table = NewTestTable(TableOptions{MaxKeys: 100})
				if err := table.Restore(At(at), counter, w); err != nil {
					t.Fatal(err)
				}
			}
			var got, want [1]Result
			table.Recall(At(at), &call, func(id CounterID) Window { return stored[id] })
			if err, modelErr := table.Do(At(at), &call, got[:]), model.Do(At(at), &call, want[:]); err != nil || modelErr != nil || got != want {
				t.Fatalf("step %d: got %+v (%v), want %+v (%v)", step, got, err, want, modelErr)
			}
			for _, r := range table.CallRecords(At(at), &call) {
				if !r.ID.IsCallRecord() || r.ID.Subject.Lo != subject.Lo {
					t.Fatalf("%+v is no call record of the subject's partition", r.ID)
				}
				stored[r.ID] = r.Window
			}
		}
	})
}

// Call records are stored, so later releases must make the same ones.
func TestCallRecordsKeepTheirFormat(t *testing.T) {
	t.Parallel()
	quota := &Limit{Name: "q", Algorithm: Quota, Count: 1000, Period: 24 * time.Hour, Durable: true}
	table := NewTestTable(TableOptions{MaxKeys: 100})
	got := ""
	take := Call{Subject: Subject{1, 2}, ID: CallID{3, 4}, Receipt: ReceiptID{5, 6}, Charges: []Charge{{Limit: quota, Tag: 7, Cost: 8}}}
	settle := take
	settle.Op = Settle
	settle.ID = CallID{}
	settle.Charged = 8
	for _, call := range []*Call{&take, &settle} {
		testkit.Must(t, table.Do(At(0), call, make([]Result, 1)))
		for _, r := range table.CallRecords(At(0), call) {
			got += fmt.Sprintf("%x %d %d %x: %x %d\n", r.ID.Subject.Hi, r.ID.Subject.Lo, r.ID.Tag, uint8(r.ID.Algorithm), r.Used, r.End)
		}
	}
	const want = `e04d1472a153c1b 2 0 40: 175140dc00000006 600000000210
ad56c1bc7f08c77a 2 7 41: 8 3608031250000
ad56c1bc7f08c77a 2 0 42: 1 3660000000000
ad56c1bc7f08c77a 2 7 41: 0 0
`
	if got != want {
		t.Errorf("got\n%swant\n%s", got, want)
	}
}

// A flood of IDs must not fill the disk or the memory of whoever stores their records.
func TestAFloodOfIDsGetsBoundedCallRecords(t *testing.T) {
	t.Parallel()
	quota := &Limit{Name: "q", Algorithm: Quota, Count: 1_000_000, Period: time.Hour, Durable: true}
	table := NewTestTable(TableOptions{MaxKeys: 100})
	records := 0
	for i := range uint64(3 * minIDs) {
		call := Call{ID: CallID{Hi: i + 1}, Charges: []Charge{{Limit: quota, Tag: quota.Tag(), Cost: 1}}}
		testkit.Must(t, table.Do(At(1), &call, make([]Result, 1)))
		records += len(table.CallRecords(At(1), &call))
	}
	if records < minIDs/2 || records > minIDs {
		t.Errorf("got %d records, want up to %d", records, minIDs)
	}
}
