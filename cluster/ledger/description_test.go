package ledger

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/murmurate/murmurate/limiter"
)

// nameLimit reloads the desk's policy with a name for its limit.
func (d *desk) nameLimit(name string, keep time.Duration) {
	d.pass(time.Millisecond)
	description := NewDescription(keep, LimitDescription{Tag: deskQuota.Tag(), Name: name})
	d.SetRetention(Retention{Policies: map[uint64]Description{listedScope.Policy: description}})
	for _, p := range d.dueForReview(d.now) {
		d.review(d.now, p)
	}
	d.write(nil)
}

func (d *desk) keysBook() *storedBook {
	return &d.holding(d.partitionOf(d.call(limiter.Peek, 0).Subject)).storedBook
}

func (d *desk) wantNames(want string) {
	d.t.Helper()
	var names []string
	for description := range d.descriptionsIn(d.keysBook(), listedScope.Policy).All {
		for l := range description.Limits {
			names = append(names, l.Name)
		}
	}
	if got := strings.Join(names, " "); got != want {
		d.t.Errorf("the stored names are %q, want %q", got, want)
	}
}

func TestDescriptionsLastAsLongAsTheirUsage(t *testing.T) {
	d := newDesk(t)
	d.useHours(1) // without a description, as in release 0.4
	for _, name := range []string{"a", "a", "b"} {
		d.nameLimit(name, 0)
		d.restart()
	}
	d.wantNames("a b")
	d.pass(48 * time.Hour)
	d.Sweep(d.now)
	d.nameLimit("b", 0)
	d.wantNames("")
}

func TestDescriptionsOutlastARollback(t *testing.T) {
	d := newDesk(t)
	d.nameLimit("a", 0)
	d.begin(listed(d.call(limiter.Take, 1)))
	d.write(errDeskFull)
	d.wantPeriods("")
	d.write(nil)
	d.restart()
	d.wantNames("a")
}

func TestDescriptionsOfBothBooksAreMerged(t *testing.T) {
	old := newDesk(t)
	old.nameLimit("a", 0)
	old.useHours(1)
	fresh := newDesk(t)
	fresh.now = old.now
	fresh.nameLimit("b", 0)
	fresh.useHours(1)
	other := old.keysBook().Book
	other.version = version{head: Position{Chain: 5, Sequence: 1}}
	fresh.replace(fresh.keysBook(), combine(&fresh.keysBook().Book, &other, fresh.now.Wall, noPolicies))
	fresh.wantNames("a b")
}

func TestDescriptionsAreBoundedWithoutShorteningARetention(t *testing.T) {
	d := newDesk(t)
	began := d.now.Wall
	d.nameLimit("first", 1000*time.Hour)
	d.useHours(1)
	for i := range 2 * maxDescriptions {
		d.nameLimit(fmt.Sprint(i), time.Hour)
	}
	stored := d.descriptionsIn(d.keysBook(), listedScope.Policy)
	if n := len(slices.Collect(stored.All)); n != maxDescriptions {
		t.Errorf("%d descriptions are stored", n)
	}
	if stored.KeepSince(began) != 1000*time.Hour || stored.KeepSince(d.now.Wall) != time.Hour {
		t.Errorf("the first period is kept for %v, and the next for %v", stored.KeepSince(began), stored.KeepSince(d.now.Wall))
	}
}
