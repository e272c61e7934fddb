package transport

import (
	"testing"
	"time"

	"github.com/murmurate/murmurate/internal/base/codec"
	"github.com/murmurate/murmurate/limiter"
)

// sampleFeatures returns a call for each optional feature, by a word of its name.
func sampleFeatures() map[string]*limiter.Call {
	calls := make(map[string]*limiter.Call)
	for name, change := range map[string]func(*limiter.Charge){
		"money": func(c *limiter.Charge) {
			c.Limit.Unit = limiter.Money
			c.Limit.UnitName = "usd"
		},
		"soft":      func(c *limiter.Charge) { c.Limit.Soft = true },
		"notify_at": func(c *limiter.Charge) { c.Limit.NotifyAt = limiter.Thresholds{1, 2, 3, 4, 5, 6, 7, 100} },
		"lifetime":  func(c *limiter.Charge) { c.Limit.Calendar = limiter.Lifetime },
		"anchor":    func(c *limiter.Charge) { c.Limit.Anchor = 7 },
		"starts_at": func(c *limiter.Charge) { c.Limit.StartsAt = 9 * time.Hour },
		"covers": func(c *limiter.Charge) {
			c.Cooldown = time.Minute
			c.CooldownOnly = true
		},
		"growing": func(c *limiter.Charge) {
			c.Cooldown = time.Minute
			c.Escalation = &limiter.Escalation{Then: []time.Duration{time.Hour, 2 * time.Hour}, ForgetAfter: time.Second}
		},
		"pause": func(*limiter.Charge) {},
	} {
		l := limiter.Limit{Algorithm: limiter.Quota, Count: 5, Period: time.Hour, Align: limiter.AlignCalendar, Calendar: limiter.Week}
		calls[name] = &limiter.Call{Charges: []limiter.Charge{{Limit: &l}}}
		change(&calls[name].Charges[0])
	}
	calls["pause"].Op = limiter.Pause
	calls["pause"].TTL = time.Second
	return calls
}

func TestFeaturesSurviveTheWire(t *testing.T) {
	t.Parallel()
	var space callBuffer
	for name, want := range sampleFeatures() {
		body, err := encodeCall(nil, want)
		if err != nil || !space.decode(body, new(limiter.LimitReader)) || !sameCall(&space.call, want) {
			t.Errorf("%s became %+v (%v)", name, space.call, err)
		}
		for n := range body {
			if space.decode(body[:n], new(limiter.LimitReader)) {
				t.Errorf("%s: accepted %d of %d bytes", name, n, len(body))
			}
		}
	}
}

func TestResultsSurviveTheWire(t *testing.T) {
	t.Parallel()
	got := limiter.Result{Excess: 1} // it is reused, so a result must inherit nothing
	for _, want := range []limiter.Result{{Allowed: true}, {Allowed: true, Crossed: 5, Excess: 300}, {Allowed: true, Repeated: true}} {
		decodeResult(&codec.Reader{Rest: appendResult(nil, &want)}, &got)
		if got != want {
			t.Errorf("%+v arrived as %+v", want, got)
		}
	}
}

func TestPriorityOnTheWire(t *testing.T) {
	t.Parallel()
	var space callBuffer
	c := callOf(sampleLimits(t))
	c.ID = limiter.CallID{Lo: 1}
	c.Charges[1].LowPriority = true
	body, err := encodeCall(nil, c)
	if err != nil || !space.decode(body, new(limiter.LimitReader)) || space.charges[0].LowPriority || !space.charges[1].LowPriority {
		t.Errorf("%+v (%v)", space.call.Charges, err)
	}
}
