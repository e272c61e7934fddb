package limiter

import (
	"slices"
)

// This file reduces the limits of many overrides to the few that differ in more than their size.
//
// Thousands of overrides usually give each customer another count for the same counter. A lookup or a reset
// of one key needs only one limit for each counter, and its cost must not grow with the number of customers.

// limitForm is what limits have in common if they name the same counter, and keep its usage in the same way.
type limitForm struct {
	name            string
	tag             uint64
	durable, billed bool
}

// LimitForms collects the first different limits of each form.
type LimitForms struct {
	// Limits are in the order in which they were added.
	Limits []Limit

	perForm int
	places  map[limitForm][]int // in Limits
}

// NewLimitForms returns a list that has room for perForm limits of each form.
func NewLimitForms(perForm int) *LimitForms {
	return &LimitForms{perForm: perForm, places: make(map[limitForm][]int)}
}

// Add appends each of limits, unless the list has an equal one or enough of its form. It reports whether it has appended any.
func (list *LimitForms) Add(limits ...Limit) (added bool) {
	for i := range limits {
		l := &limits[i]
		f := limitForm{name: l.Name, tag: l.Tag(), durable: l.Durable, billed: l.Billed()}
		places := list.places[f]
		isEqual := func(place int) bool { return EqualLimits(list.Limits[place], *l) }
		if len(places) >= list.perForm || slices.ContainsFunc(places, isEqual) {
			continue
		}
		list.places[f] = append(places, len(list.Limits))
		list.Limits = append(list.Limits, *l)
		added = true
	}
	return added
}

// EqualLimits reports whether a and b are equal, comparing time zones by name.
func EqualLimits(a, b Limit) bool {
	sameZone := a.Zone.String() == b.Zone.String()
	a.Zone = nil
	b.Zone = nil
	return sameZone && a == b
}
