package ledger

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/murmurate/murmurate/limiter"
)

// labeled gives a call a label, and its quota thresholds at 50% and 80%.
func labeled(call *limiter.Call) *limiter.Call {
	quota := deskQuota
	quota.NotifyAt = limiter.Thresholds{50, 80}
	call.Charges[0].Limit = &quota
	call.Stamp.Label = fmt.Sprint("label \xff", call.Stamp.CheckedAt)
	return call
}

func (d *desk) confirm(e Event, done int64) {
	e.Done = done
	d.ConfirmEvent(d.now, e)
}

func (d *desk) dueEvents() (events []Event) {
	for _, p := range d.EventPartitions() {
		due, _ := d.TakeDueEvents(d.now, p)
		events = append(events, due...)
	}
	return events
}

func (d *desk) wantEvents(want string) []Event {
	d.t.Helper()
	var got []string
	events := d.dueEvents()
	for _, e := range events {
		got = append(got, fmt.Sprintf("%d%%:%d", e.Percent, e.Used))
	}
	if fmt.Sprint(got) != want {
		d.t.Fatalf("the events %v are due, want %s", got, want)
	}
	return events
}

func TestEventStaysUntilItIsDeleted(t *testing.T) {
	d := newDesk(t)
	check := labeled(d.call(limiter.Take, 85))
	d.do(check, check)
	events := d.wantEvents("[50%:85 80%:85]")
	start := time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC).UnixNano()
	want := Event{
		Subject: check.Subject, Tag: deskQuota.Tag(), Percent: 50, Used: 85, Count: 100,
		At: d.now.Wall, PeriodStart: start, PeriodEnd: start + int64(time.Hour), Label: check.Stamp.Label,
	}
	if events[0] != want {
		t.Errorf("got %+v, want %+v", events[0], want)
	}

	d.confirm(events[0], AllDone)
	d.confirm(events[1], 2)
	d.write(nil)
	d.pass(48 * time.Hour)
	d.restart()
	if done := d.wantEvents("[80%:85]")[0].Done; done != 2 {
		t.Errorf("the receivers %b have the event, want 10", done)
	}

	d.pass(time.Duration(eventLife))
	d.Sweep(d.now)
	if left := d.EventPartitions(); len(left) > 0 {
		t.Errorf("partitions %v have expired events", left)
	}
}

func TestEventIsRolledBackWithItsCall(t *testing.T) {
	d := newDesk(t)
	d.do(labeled(d.call(limiter.Take, 50)))
	d.begin(labeled(d.call(limiter.Take, 35)))
	d.confirm(d.wantEvents("[50%:50]")[0], AllDone)
	d.write(errDeskFull)
	d.write(nil)
	d.wantEvents("[]")
	d.do(labeled(d.call(limiter.Take, 30)))
	d.wantEvents("[80%:80]")
}

func TestEventOfAShare(t *testing.T) {
	d := newDesk(t)
	check := labeled(d.shared(d.attempt(60)))
	d.do(check, check)
	d.wantEvents("[50%:60]")
	settlement := labeled(d.settlement(check, 90))
	settlement.Purpose = limiter.ForReconcile
	d.do(settlement, labeled(d.call(limiter.Take, 1)))
	d.wantEvents("[50%:60 80%:90]")
	d.wantUsed(91)
}

func TestEventIsDueLessAndLessOften(t *testing.T) {
	d := newDesk(t)
	d.do(labeled(d.call(limiter.Take, 50)))
	var seconds []int
	for second := range 100 {
		if len(d.dueEvents()) > 0 {
			seconds = append(seconds, second)
		}
		d.pass(time.Second)
	}
	if want := []int{0, 1, 3, 7, 15, 31, 61, 91}; !slices.Equal(seconds, want) {
		t.Errorf("due after %v s, want %v", seconds, want)
	}
}

func TestEventEncoding(t *testing.T) {
	events := []Event{{Subject: limiter.Subject{Hi: 1, Lo: 2}, Tag: 3, Percent: 4, Used: 5, Count: 6, At: 7, PeriodStart: -8, PeriodEnd: 9, Label: "\xff"}}
	encoded := EncodeEvents(events)
	if got, err := DecodeEvents(encoded); err != nil || !slices.Equal(got, events) {
		t.Errorf("got %+v, %v", got, err)
	}
	for length := 1; length < len(encoded); length++ {
		if _, err := DecodeEvents(encoded[:length]); err == nil {
			t.Errorf("the first %d bytes were accepted", length)
		}
	}
}
