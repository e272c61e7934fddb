package ledger

import (
	"testing"
	"time"

	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/limiter"
)

// afterLoss returns a backup with 6 units used, and a node without a cluster that began after it was made.
func afterLoss(t *testing.T) (*desk, []Entry) {
	lost := newDesk(t)
	lost.do(listed(lost.call(limiter.Take, 6)))
	saved := lost.backUp()

	d := newDesk(t)
	d.pass(time.Second)
	d.restart()
	d.do(listed(d.call(limiter.Take, 3)))
	return d, saved
}

func TestNodeWithoutAClusterAddsAnEarlierBackup(t *testing.T) {
	d, saved := afterLoss(t)
	for range 2 {
		d.restoreBackup(saved)
		d.wantUsed(9)
	}
}

func TestRestoreDoesNotAddAfterAnEarlierReleaseHasRestored(t *testing.T) {
	d, saved := afterLoss(t)

	// Release 0.7 raises the count, and notes only that it has imported some.
	earlier := testkit.Value(d.Machine.begin(d.now, d.keysBook().partition))
	for _, e := range saved {
		testkit.Value(earlier.restore(e, true, nil))
	}
	earlier.noteImport()
	earlier.publish()
	d.write(nil)

	for range 2 {
		d.restoreBackup(saved)
		d.wantUsed(6)
	}
}

func TestLateRestoreAppliesASubtractionOnce(t *testing.T) {
	d, saved := afterLoss(t)
	d.do(listed(d.adjustment(-5, 1)), listed(d.call(limiter.Take, 4)))
	d.wantUsed(4)
	for range 2 {
		d.restoreBackup(saved)
		d.wantUsed(6 + 3 - 5 + 4)
	}
}

func TestReaderKnowsWhenAnEarlierReleaseHadTheBook(t *testing.T) {
	d := newDesk(t)
	d.do(listed(d.call(limiter.Take, 1)))
	b := d.keysBook()
	began := d.now.Wall
	d.setOrigin(&d.holding(b.partition).storedBook, origin{chain: 1, began: began})
	d.pass(time.Second)
	upgraded := d.now.Wall
	d.review(d.now, b.partition)

	d.pass(time.Second)
	var r UsageReader
	r.Copy(d.Machine, d.now, b.partition)
	if r.Undescribed.From != began || r.Undescribed.To != upgraded {
		t.Errorf("got %+v, want %d to %d", r.Undescribed, began, upgraded)
	}
}
