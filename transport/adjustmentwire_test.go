package transport

import (
	"reflect"
	"testing"
	"time"

	"github.com/murmurate/murmurate/limiter"
)

func TestBillingFeaturesOnTheWire(t *testing.T) {
	t.Parallel()
	for name, change := range map[string]func(*limiter.Call){
		"quarter":  func(c *limiter.Call) { c.Charges[0].Limit.Calendar = limiter.Quarter },
		"spill_to": func(c *limiter.Call) { c.Charges[0].Limit.SpillTo = "credits" },
		"adjustments": func(c *limiter.Call) {
			c.Op = limiter.Adjust
			c.Stamp = &limiter.Stamp{Adjustment: &limiter.Adjustment{Units: []int64{-500}, Digest: 7, Guessed: 1, Survey: true}}
		},
	} {
		l := limiter.Limit{Algorithm: limiter.Quota, Count: 5, Period: time.Hour, Align: limiter.AlignCalendar, Calendar: limiter.Month}
		want := &limiter.Call{Charges: []limiter.Charge{{Limit: &l}}}
		change(want)

		var space callBuffer
		body, err := encodeCall(nil, want)
		if err != nil || !space.decode(body, new(limiter.LimitReader)) || !reflect.DeepEqual(&space.call, want) {
			t.Errorf("%s became %+v (%v)", name, space.call, err)
		}
		for n := range body {
			if space.decode(body[:n], new(limiter.LimitReader)) {
				t.Errorf("%s: accepted %d of %d bytes", name, n, len(body))
			}
		}
	}
}
