package limiter

import (
	"fmt"
	"testing"
	"time"

	"github.com/murmurate/murmurate/internal/testkit"
)

// Call records are stored, so later releases must make the same ones.
func TestCallRecordsKeepTheirFormat(t *testing.T) {
	t.Parallel()
	quota := &Limit{Name: "q", Algorithm: Quota, Count: 1000, Period: 24 * time.Hour, Durable: true}
	table := NewTestTable(TableOptions{MaxKeys: 100})
	take := Call{Subject: Subject{1, 2}, ID: CallID{3, 4}, Receipt: ReceiptID{5, 6}, Charges: []Charge{{Limit: quota, Tag: 7, Cost: 8}}}
	settle := take
	settle.Op = Settle
	settle.ID = CallID{}
	settle.Charged = 8
	records := []WindowCount{take.IDRecord(At(0))}
	for _, call := range []*Call{&take, &settle} {
		testkit.Must(t, table.Do(At(0), call, make([]Result, 1)))
		records = append(records, table.ReceiptRecords(At(0), call)...)
	}

	got := ""
	for _, r := range records {
		got += fmt.Sprintf("%x %d %d %x: %x %d\n", r.ID.Subject.Hi, r.ID.Subject.Lo, r.ID.Tag, uint8(r.ID.Algorithm), r.Used, r.End)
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
