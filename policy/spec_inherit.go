package policy

import (
	"cmp"

	"github.com/murmurate/murmurate/limiter"
)

// LimitLike is like [LimitSpec.Limit] for a limit that replaces own. Omitted settings are
// inherited from own where they apply: algorithm, ttl, unit, durable, soft, time zone, anchor and
// starts_at. The alignment is inherited if the periods are equal or own's windows start with
// the first request. The burst is never inherited. Thresholds are inherited later, when
// the limit is applied.
func (s *LimitSpec) LimitLike(own *limiter.Limit) (limiter.Limit, error) {
	spec := *s
	spec.Algorithm = cmp.Or(s.Algorithm, own.Algorithm.String())
	return spec.parse(own)
}

// inherit copies the settings that the spec omits from own.
func (r *specParser) inherit(own *limiter.Limit) {
	s, l := r.spec, &r.limit
	if isConcurrency(*l) && isConcurrency(*own) && s.TTL == "" {
		l.Period = own.Period
	}
	if !l.Algorithm.Windowed() || !own.Algorithm.Windowed() {
		return
	}
	if s.Durable == nil {
		l.Durable = own.Durable
	}
	if s.Soft == nil {
		l.Soft = own.Soft
	}
	if l.Calendar == limiter.Lifetime || own.Calendar == limiter.Lifetime {
		return
	}
	if s.Align == "" && (l.Period == own.Period || own.Align == limiter.AlignFirst) {
		l.Align, l.Calendar = own.Align, own.Calendar
	}
	if s.Timezone == "" && l.Align == limiter.AlignCalendar {
		l.Zone = own.Zone
	}
	if s.StartsAt == "" && l.Calendar >= limiter.Day {
		l.StartsAt = own.StartsAt
	}
	if l.Anchor == 0 && l.Calendar == own.Calendar {
		l.Anchor = own.Anchor
	}
}
