package client

import (
	"cmp"
	"slices"

	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

// overrideSettings are the settings that a limit of an override can have besides its name and
// period. They exclude durable: a limit is as durable as the one that it replaces.
var overrideSettings = []string{"algorithm", "align", "anchor", "burst", "count", "notify_at", "soft", "spill_to", "starts_at", "timezone", "ttl", "unit"}

// overrideSpec returns l, one of o.Limits, with exactly the settings that it changes.
func overrideSpec(o *policy.Override, l *limiter.Limit) (policy.LimitSpec, error) {
	all := policy.SpecOf(l)
	spec := policy.LimitSpec{Name: all.Name, Counter: all.Counter, Period: all.Period}
	for _, setting := range overrideSettings {
		value := all.Get(setting)
		switch {
		case slices.Contains(o.Explicit[l.Name], setting):
			value = cmp.Or(value, zeroSetting(l, setting))
		case slices.Contains(o.Inherited[l.Name], setting):
			value = ""
		}
		if value == "" {
			continue
		}
		if err := spec.Set(setting, value); err != nil {
			return spec, &policy.InputError{Field: "limits." + setting, Detail: err.Error()}
		}
	}
	return spec, nil
}

// zeroSetting returns what the zero value of a setting means in l, or "" if l has no such setting.
func zeroSetting(l *limiter.Limit, setting string) string {
	onCalendar := l.Align == limiter.AlignCalendar && l.Calendar != limiter.Lifetime
	switch {
	case setting == "soft" && l.Algorithm.Windowed():
		return "false"
	case setting == "unit":
		return "requests"
	case setting == "timezone" && onCalendar:
		return "UTC"
	case setting == "starts_at" && onCalendar:
		return "00:00"
	case setting == "anchor" && (l.Calendar == limiter.Week || l.Calendar == limiter.Month || l.Calendar == limiter.Quarter):
		return "1"
	case setting == "burst" && l.Algorithm.Properties().Queues:
		return "0"
	case setting == "burst" && l.Algorithm.Properties().Bucket && l.Count > 0:
		spec := policy.SpecOf(l)
		return spec.Get("count")
	}
	return ""
}
