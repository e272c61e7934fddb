package policy

import (
	"github.com/murmurate/murmurate/limiter"
)

// LimitLike is like [LimitSpec.Limit] for a limit that replaces own. Omitted settings are
// inherited from own where they apply: algorithm, ttl, unit, durable, soft, time zone, anchor and
// starts_at. The alignment is inherited if the periods are equal or own's windows start with
// the first request. Thresholds, spill_to, and the burst of an override, are inherited later, when the
// limit is applied.
func (s *LimitSpec) LimitLike(own *limiter.Limit) (limiter.Limit, error) {
	if s.Algorithm != "" {
		return s.parse(own)
	}
	spec := *s
	spec.Algorithm = own.Algorithm.String()
	return spec.parse(own)
}

// inheritSettings copies the ttl and the settings of windows from own to l, unless l names them.
func inheritSettings(l, own *limiter.Limit, named func(setting string) bool) {
	if isConcurrency(*l) && isConcurrency(*own) && !named("ttl") {
		l.Period = own.Period
	}
	if !l.Algorithm.Windowed() || !own.Algorithm.Windowed() {
		return
	}
	if !named("durable") {
		l.Durable = own.Durable
	}
	if !named("soft") {
		l.Soft = own.Soft
	}
	if l.Calendar == limiter.Lifetime || own.Calendar == limiter.Lifetime {
		return
	}
	if !named("align") && (l.Period == own.Period || own.Align == limiter.AlignFirst) {
		l.Align = own.Align
		l.Calendar = own.Calendar
	}
	if !named("timezone") && l.Align == limiter.AlignCalendar {
		l.Zone = own.Zone
	}
	if !named("starts_at") && l.Calendar >= limiter.Day {
		l.StartsAt = own.StartsAt
	}
	if !named("anchor") && l.Calendar == own.Calendar {
		l.Anchor = own.Anchor
	}
}
