package limiter

import (
	"fmt"
	"strings"
)

// Unit says what a [Limit] counts. The zero value is Requests.
type Unit uint8

// Units of limits.
const (
	Requests Unit = iota
	Bytes
	Tokens
	// ConcurrentRequests is what [Limit.Counts] returns for a [Concurrency] limit. It is
	// not a valid value of [Limit.Unit].
	ConcurrentRequests
	// Money counts millionths of the currency in [Limit.UnitName].
	Money
	// Custom counts whatever [Limit.UnitName] says, such as seconds or images.
	Custom
)

// maxUnitName bounds [Limit.UnitName], in bytes.
const maxUnitName = 64

var unitNames = [...]string{
	Requests:           "requests",
	Bytes:              "bytes",
	Tokens:             "tokens",
	ConcurrentRequests: "concurrent-requests",
	Money:              "money",
	Custom:             "custom",
}

// ParseUnit returns the unit with the given configuration name, which must be one of [UnitNames].
func ParseUnit(name string) (Unit, bool) {
	for u, n := range UnitNames() {
		if n == name {
			return Unit(u), true
		}
	}
	return 0, false
}

// UnitNames lists the configuration names of the units that need no [Limit.UnitName].
func UnitNames() []string { return unitNames[:ConcurrentRequests] }

// String returns the configuration name, such as "requests".
func (u Unit) String() string {
	if int(u) < len(unitNames) {
		return unitNames[u]
	}
	return fmt.Sprintf("unit(%d)", uint8(u))
}

// Counts returns ConcurrentRequests for a [Concurrency] limit, and l.Unit for any other.
func (l *Limit) Counts() Unit {
	if l.Algorithm == Concurrency {
		return ConcurrentRequests
	}
	return l.Unit
}

// UnitLabel names the integers that l counts: "requests", the label of a [Custom] unit, or
// for [Money] the currency's millionth, such as "micro-usd".
func (l *Limit) UnitLabel() string {
	switch u := l.Counts(); u {
	case Money:
		return "micro-" + l.UnitName
	case Custom:
		return l.UnitName
	default:
		return u.String()
	}
}

// hasValidUnitName reports whether l.UnitName suits l.Unit.
func (l *Limit) hasValidUnitName() bool {
	switch l.Unit {
	case Money:
		notLowerCase := func(c rune) bool { return c < 'a' || c > 'z' }
		return len(l.UnitName) == 3 && !strings.ContainsFunc(l.UnitName, notLowerCase)
	case Custom:
		return l.UnitName != "" && len(l.UnitName) <= maxUnitName
	default:
		return l.UnitName == ""
	}
}
