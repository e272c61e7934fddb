package policy

import (
	"cmp"

	"github.com/murmurate/murmurate/limiter"
)

// LimitLike is like [LimitSpec.Limit] for a limit that replaces own. Omitted settings are
// inherited from own where they apply: algorithm, ttl, unit, durable, time zone and
// anchor. The alignment is inherited if the periods are equal or own's windows start with
// the first request. The burst is never inherited.
func (s *LimitSpec) LimitLike(own *limiter.Limit) (limiter.Limit, error) {
	spec := *s
	spec.Algorithm = cmp.Or(s.Algorithm, own.Algorithm.String())
	return spec.parse(own)
}

// inherit copies the settings that the spec omits from own.
func (r *specParser) inherit(own *limiter.Limit) {
	s, l := r.spec, &r.limit
	switch {
	case !isConcurrency(*l):
		if s.Unit == "" {
			l.Unit = own.Unit
		}
	case isConcurrency(*own) && s.TTL == "":
		l.Period = own.Period
	}
	if !l.Algorithm.Windowed() || !own.Algorithm.Windowed() {
		return
	}
	if s.Durable == nil {
		l.Durable = own.Durable
	}
	if s.Align == "" && (l.Period == own.Period || own.Align == limiter.AlignFirst) {
		l.Align, l.Calendar = own.Align, own.Calendar
	}
	if s.Timezone == "" && l.Align == limiter.AlignCalendar {
		l.Zone = own.Zone
	}
	if s.Anchor == nil && l.Calendar == limiter.Month {
		l.Anchor = own.Anchor
	}
}
