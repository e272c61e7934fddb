package limiter_test

import (
	"testing"
	"time"

	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/limiter"
)

// fastBucket regains its only token every millisecond.
var fastBucket = new(limiter.PerSecond(1000).WithBurst(1))

// reserver makes calls to a table whose fastBucket is empty at the epoch.
type reserver struct{ table *limiter.Table }

func newReserver() reserver {
	r := reserver{newTable()}
	r.do(0, callOf(limiter.Take, testSubject, fastBucket, 1))
	return r
}

func (r reserver) do(after time.Duration, call *limiter.Call) limiter.Result {
	results := make([]limiter.Result, len(call.Charges))
	return testkit.Value(results, r.table.Do(limiter.At(epoch+int64(after)), call, results))[0]
}

func reservation() *limiter.Call {
	call := callOf(limiter.Take, testSubject, fastBucket, 1)
	call.Reserve = true
	return call
}

func TestReservationsAreOneTurnApartAndShort(t *testing.T) {
	t.Parallel()
	r := newReserver()
	for turn := range 5 {
		want := time.Duration(turn+1) * time.Millisecond
		if got := r.do(0, reservation()); !got.Allowed || got.Delay != want {
			t.Fatalf("want a delay of %v: %+v", want, got)
		}
	}
	for range 2 { // a denial charges nothing
		if got := r.do(0, reservation()); got.Allowed || got.RetryAfter != 6*time.Millisecond {
			t.Fatalf("beyond 5 ms: %+v", got)
		}
	}

	plain := callOf(limiter.Take, testSubject, fastBucket, 1)
	if got := r.do(5*time.Millisecond, plain); got.Allowed {
		t.Errorf("a reserved token was given out again: %+v", got)
	}
	if got := r.do(6*time.Millisecond, plain); !got.Allowed || got.Delay != 0 {
		t.Errorf("the first free token: %+v", got)
	}
}

func TestCallsThatCannotReserve(t *testing.T) {
	t.Parallel()
	for name, change := range map[string]func(*limiter.Call){
		"one that does not ask": func(c *limiter.Call) { c.Reserve = false },
		"a low priority":        func(c *limiter.Call) { c.Charges[0].LowPriority = true },
		"a receipt":             func(c *limiter.Call) { c.Receipt = withReceipt(fastBucket, 1, 1).Receipt },
		"a cooldown":            func(c *limiter.Call) { c.Charges[0].Cooldown = time.Minute; c.Patient = true },
		"a second limit": func(c *limiter.Call) {
			c.Charges = append(c.Charges, limiter.Charge{Limit: perHour(100), Tag: perHour(100).Tag(), Cost: 1})
		},
	} {
		t.Run(name, func(t *testing.T) {
			r := newReserver()
			call := reservation()
			change(call)
			if got := r.do(0, call); got.Allowed {
				t.Errorf("it was admitted: %+v", got)
			}
			if got := r.do(time.Millisecond, callOf(limiter.Take, testSubject, fastBucket, 1)); !got.Allowed {
				t.Errorf("it was charged: %+v", got)
			}
		})
	}
}

func TestNoReservationDuringAPause(t *testing.T) {
	t.Parallel()
	r := newReserver()
	r.do(0, pauseFor(3*time.Millisecond))
	if got := r.do(0, reservation()); got.Allowed {
		t.Errorf("it was admitted: %+v", got)
	}
}

func TestReservationsWaitForACallerThatRetries(t *testing.T) {
	t.Parallel()
	r := newReserver()
	r.do(0, reservation())
	plain := callOf(limiter.Take, testSubject, fastBucket, 1)
	wait := r.do(0, plain).RetryAfter

	if got := r.do(wait/2, reservation()); got.Allowed {
		t.Errorf("the token of the caller that retries was reserved: %+v", got)
	}
	if got := r.do(wait, plain); !got.Allowed {
		t.Errorf("the retry: %+v", got)
	}

	// One that never comes back stops reservations only briefly.
	const later = 10 * time.Millisecond
	r.do(later, plain)
	if got := r.do(later, reservation()); !got.Allowed {
		t.Errorf("after %v: %+v", later, got)
	}
}
