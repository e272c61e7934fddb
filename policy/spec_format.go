package policy

import (
	"cmp"
	"strconv"
	"strings"
	"time"

	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy/internal/quantity"
)

// SpecOf returns the spec whose Limit method gives l again. It has a count and a period, not a
// rate. Use [LimitSpec.Get] or [LimitSpecs] to read the amounts of a money limit.
func SpecOf(l *limiter.Limit) LimitSpec {
	s := LimitSpec{Name: l.Name, Counter: l.Counter, Algorithm: l.Algorithm.String(), SpillTo: l.SpillTo}
	s.Count, s.text.count = writtenCount(l, l.Count)
	if l.Algorithm == limiter.Concurrency {
		s.TTL = FormatPeriod(l.Period)
		return s
	}
	s.Period = FormatPeriod(l.Period)
	if l.Unit != limiter.Requests {
		s.Unit = cmp.Or(l.UnitName, l.Unit.String())
	}
	if l.Durable || l.Algorithm == limiter.Quota {
		s.Durable = new(l.Durable)
	}
	if l.Burst > 0 {
		s.Burst, s.text.burst = writtenCount(l, l.Burst)
	}
	if l.Soft {
		s.Soft = new(true)
	}
	var percents []string
	for _, percent := range l.NotifyAt {
		if percent != 0 {
			percents = append(percents, strconv.Itoa(int(percent))+"%")
			s.NotifyAt = &percents
		}
	}
	if l.Algorithm.Windowed() && int(l.Align) < len(alignNames) {
		s.setWindows(l)
	}
	return s
}

// setWindows sets the settings that say where the windows of l begin.
func (s *LimitSpec) setWindows(l *limiter.Limit) {
	if l.Calendar == limiter.Lifetime {
		s.Period = lifetimeName
		return
	}
	s.Align = alignNames[l.Align]
	if l.Align != limiter.AlignCalendar {
		return
	}
	for _, n := range periodNames { // the last name of each is the full one
		if n.period.Calendar == l.Calendar {
			s.Period = n.name
		}
	}
	if l.Zone != nil {
		s.Timezone = l.Zone.String()
	}
	if l.Anchor > 0 && !limiter.IsCycle(l.Anchor) { // only a request can supply a cycle
		s.Anchor = new(int64(l.Anchor))
	}
	if l.StartsAt != 0 {
		s.StartsAt = time.Time{}.Add(l.StartsAt).Format(timeOfDay)
	}
}

// writtenCount returns n units of l as the two parts of a specNumber.
func writtenCount(l *limiter.Limit, n int64) (whole *int64, text string) {
	switch {
	case l.Unit != limiter.Money:
		return &n, ""
	case n%quantity.Million == 0:
		return new(n / quantity.Million), ""
	}
	return nil, Amount(n).String()
}

// Specs returns p's own limits as they are written, with the sources of their counts and anchors.
func (p *Policy) Specs() []LimitSpec {
	specs := make([]LimitSpec, len(p.Limits))
	for i := range specs {
		specs[i] = SpecOf(&p.Limits[i])
	}
	for _, c := range p.Counts {
		if i := p.limitIndex(c.Limit); i >= 0 {
			specs[i].CountFrom = c.From
			specs[i].MaxCount, specs[i].text.maxCount = writtenCount(&p.Limits[i], c.Max)
		}
	}
	for _, a := range p.Anchors {
		switch i := p.limitIndex(a.Limit); {
		case i < 0:
		case a.Cycle:
			specs[i].CycleFrom = a.From
		default:
			specs[i].AnchorFrom = a.From
		}
	}
	return specs
}

// FormatPeriod formats d for [ParsePeriod], without the zero parts of time.Duration's form: "24h"
// for "24h0m0s".
func FormatPeriod(d time.Duration) string {
	s := d.String()
	if strings.HasSuffix(s, "m0s") {
		s = strings.TrimSuffix(s, "0s")
	}
	if strings.HasSuffix(s, "h0m") {
		s = strings.TrimSuffix(s, "0m")
	}
	return s
}
