package rules

import (
	"strings"
	"time"

	"github.com/murmurate/murmurate/limiter"
)

// Rule is the limit of one descriptor in the configuration. It must not be modified.
type Rule struct {
	// RequestsPerUnit is the limit. 0 denies every hit.
	RequestsPerUnit uint32
	// Unit is valid unless the rule is Unlimited.
	Unit Unit
	// UnitMultiplier is the number of units in a window. It is 0 if the rule sets none.
	UnitMultiplier uint32
	// Unlimited rules have no counter.
	Unlimited bool
	// Name is what Replaces of other rules refers to. It may be empty or repeated.
	Name string
	// Replaces has the names of the rules to drop from a request that matches this one.
	Replaces []string
	// Shadow and Quota are shadow_mode and quota_mode.
	Shadow, Quota bool
	// Metadata is nil if there is none. It holds only what structpb.NewStruct accepts.
	Metadata map[string]any
	// Label names the rule in metrics, as upstream does after the domain: "key_value.subkey".
	// If a value is hidden ([Options.HideValues]), it is the rule's Name, or else "key_(hidden).subkey".
	// It is printable, at most [MaxLabel] bytes long, and holds nothing from a request.
	Label string
	// Group is the limiter.Charge.Group of the rule's counters.
	Group uint32
	// Limit is nil for a rule that counts as upstream does. For a rule that names an
	// algorithm, it is the valid limit to apply. Its Name is empty.
	Limit *limiter.Limit
}

// Units returns the number of units in a window.
func (r *Rule) Units() uint32 { return max(r.UnitMultiplier, 1) }

// Unit is the length of a window. The numbers are not those of Envoy's enumerations.
type Unit uint8

// The units. The zero value is none.
const (
	Second Unit = 1 + iota
	Minute
	Hour
	Day
	Week
	Month
	Year
)

const day = 24 * time.Hour

var units = [...]struct {
	name   string
	length time.Duration
}{
	0:      {"unknown", 0},
	Second: {"second", time.Second},
	Minute: {"minute", time.Minute},
	Hour:   {"hour", time.Hour},
	Day:    {"day", day},
	Week:   {"week", 7 * day},
	Month:  {"month", 30 * day},
	Year:   {"year", 365 * day},
}

// ParseUnit returns the unit with the given name, in any case.
func ParseUnit(name string) (Unit, bool) {
	for u := Second; u <= Year; u++ {
		if strings.EqualFold(name, units[u].name) {
			return u, true
		}
	}
	return 0, false
}

// String returns the name in lower case.
func (u Unit) String() string { return units[u].name }

// Duration returns the length of the unit. A month has 30 days and a year 365.
func (u Unit) Duration() time.Duration { return units[u].length }

// MaxMultiplier returns the greatest number of units in one window. u must be valid.
func (u Unit) MaxMultiplier() uint32 { return uint32(limiter.MaxPeriod / u.Duration()) }
