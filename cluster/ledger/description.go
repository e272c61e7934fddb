package ledger

import (
	"cmp"
	"slices"
	"time"
)

// maxDescriptions bounds the descriptions that a book has of one policy. Only a change of what a Description has adds one, and a change of a count does not.
const maxDescriptions = 64

// Description is what a policy's configuration said about its usage, from Since until the next description.
// The first one also applies to all earlier periods.
type Description struct {
	// Since is in Unix ns.
	Since int64
	// Keep is the policy's keep_usage.
	Keep time.Duration
	// limits is an encoded list. Each element has its length first, so a later release can append fields.
	limits string
}

// LimitDescription is what a list needs to know of a limit, besides what its periods say.
type LimitDescription struct {
	Tag uint64
	// Counter is the name from which Tag is derived.
	Name, Counter, Unit string
	// Zone and StartsAt say when the limit's days begin.
	Zone     string
	StartsAt time.Duration
}

// NewDescription returns the description of a policy with the given keep_usage and durable limits.
func NewDescription(keep time.Duration, limits ...LimitDescription) Description {
	var list []byte
	for _, l := range limits {
		b := appendFields(nil, l.Tag, packDuration(int64(l.StartsAt)))
		for _, text := range [...]string{l.Name, l.Counter, l.Unit, l.Zone} {
			b = appendText(b, text)
		}
		list = appendText(list, string(b))
	}
	return Description{Keep: keep, limits: string(list)}
}

// Limits yields the policy's durable limits.
func (d Description) Limits(yield func(LimitDescription) bool) {
	list := fields{d.limits}
	for list.rest != "" {
		f := fields{list.text()}
		l := LimitDescription{
			Tag: f.next(), StartsAt: time.Duration(unpackDuration(f.next())),
			Name: f.text(), Counter: f.text(), Unit: f.text(), Zone: f.text(),
		}
		if !yield(l) {
			return
		}
	}
}

func (d Description) saysSameAs(other Description) bool {
	return d.Keep == other.Keep && d.limits == other.limits
}

// Descriptions is the Extra of a kindDescriptions entry. It is empty if no owner has had the policy.
type Descriptions string

// encodeDescriptions takes a list that is sorted by Since, and may change it.
func encodeDescriptions(list []Description) Descriptions {
	list = slices.CompactFunc(list, Description.saysSameAs)
	for len(list) > maxDescriptions {
		list[1].Keep = max(list[0].Keep, list[1].Keep) // it takes over the periods of the first
		list = list[1:]
	}
	b := appendFields(nil, uint64(len(list)))
	for _, d := range list {
		b = appendFields(b, uint64(d.Since), packDuration(int64(d.Keep)))
		b = appendText(b, d.limits)
	}
	return Descriptions(b)
}

// All yields the descriptions, the oldest first.
func (ds Descriptions) All(yield func(Description) bool) {
	f := fields{string(ds)}
	for range min(f.next(), maxDescriptions) {
		d := Description{Since: int64(f.next()), Keep: time.Duration(unpackDuration(f.next())), limits: f.text()}
		if !yield(d) {
			return
		}
	}
}

// KeepSince returns the longest keep_usage that has applied at the given time or later.
func (ds Descriptions) KeepSince(at int64) (longest time.Duration) {
	for d := range ds.All {
		if d.Since <= at {
			longest = 0 // the earlier ones were replaced by then
		}
		longest = max(longest, d.Keep)
	}
	return longest
}

func (ds Descriptions) latest() (latest Description) {
	for d := range ds.All {
		latest = d
	}
	return latest
}

// followedBy returns ds with a further description.
func (ds Descriptions) followedBy(next Description) Descriptions {
	var list []Description
	for d := range ds.All {
		d.Since = min(d.Since, next.Since) // an earlier owner's clock may have been ahead
		list = append(list, d)
	}
	return encodeDescriptions(append(list, next))
}

// mergedDescriptions returns an entry with the descriptions of own, which may be absent, and of other.
func mergedDescriptions(own, other Value, now int64) Value {
	list := slices.Collect(descriptionsOf(own).All)
	for d := range descriptionsOf(other).All {
		if !slices.Contains(list, d) {
			list = append(list, d)
		}
	}
	slices.SortStableFunc(list, func(a, b Description) int { return cmp.Compare(a.Since, b.Since) })
	merged := encodeDescriptions(list)
	if merged == descriptionsOf(own) {
		return own
	}
	return merged.value(now)
}

func (ds Descriptions) value(changedAt int64) Value {
	return Value{End: never, Units: changedAt, Extra: string(ds)}
}

func descriptionsOf(v Value) Descriptions { return Descriptions(v.Extra) }

// descriptionsChangedAt returns when an entry of kindDescriptions last changed.
func descriptionsChangedAt(v Value) int64 { return v.Units }
