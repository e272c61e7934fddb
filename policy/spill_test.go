package policy

import (
	"strings"
	"testing"
	"time"

	"github.com/murmurate/murmurate/limiter"
)

func spillingPolicy() Policy {
	return Policy{Name: "plan", Cost: Cost{Default: 50}, Limits: []limiter.Limit{
		{Name: "daily", Algorithm: limiter.Quota, Count: 10, Period: day, Durable: true, SpillTo: "credits"},
		{Name: "credits", Algorithm: limiter.Quota, Count: 100, Period: day, Durable: true},
	}}
}

func TestSpillValidation(t *testing.T) {
	t.Parallel()
	valid := spillingPolicy()
	if err := valid.Validate(); err != nil {
		t.Fatal(err)
	}
	keepInMemory := func(l *limiter.Limit) {
		l.Durable = false
		l.InMemory = true
	}
	overriddenBy := func(l limiter.Limit) func(*Policy) {
		l.Name = "credits"
		l.Period = time.Hour
		return func(p *Policy) { p.Overrides = []Override{{Key: "acme", Limits: []limiter.Limit{l}}} }
	}
	for want, change := range map[string]func(*Policy){
		`limits[0].spill_to: must name another`: func(p *Policy) { p.Limits[0].SpillTo = "credit" },
		"cycle (daily to daily)":                func(p *Policy) { p.Limits[0].SpillTo = "daily" },
		"cycle (daily to credits to daily)":     func(p *Policy) { p.Limits[1].SpillTo = "daily" },
		"only a durable quota":                  func(p *Policy) { keepInMemory(&p.Limits[0]) },
		`"credits" must be a durable quota`:     func(p *Policy) { keepInMemory(&p.Limits[1]) },
		"never runs out":                        func(p *Policy) { p.Limits[0].Soft = true },
		`"credits" counts bytes`:                func(p *Policy) { p.Limits[1].Unit = limiter.Bytes },
		"algorithm: must be quota":              overriddenBy(limiter.Limit{Algorithm: limiter.TokenBucket}),
		"unit: must be requests":                overriddenBy(limiter.Limit{Algorithm: limiter.Quota, Unit: limiter.Bytes}),
		"spill_to: belongs to the policy's":     overriddenBy(limiter.Limit{Algorithm: limiter.Quota, SpillTo: "daily"}),
		`limits[2].spill_to: limit "daily" spills`: func(p *Policy) {
			p.Limits = append(p.Limits, p.Limits[0])
			p.Limits[2].Name = "other"
		},
	} {
		p := spillingPolicy()
		change(&p)
		if err := p.Validate(); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}
