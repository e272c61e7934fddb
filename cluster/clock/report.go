package clock

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/murmurate/murmurate/internal/timing"
)

const adviceSynchronize = ", compared with the rest of the cluster: synchronize the clocks, for example with NTP"

// describe returns an owner's report. It names the nodes whose system clocks differ from the agreed
// one, system, and says whether the agreed window time differs from that too.
func describe(all []reading, window, system reading) string {
	if len(all) < 2 {
		return "" // see DescribeOwn
	}

	var wrong, parts []string
	for _, r := range all {
		r.margin += system.margin
		if !r.client && r.differs(r.system, system.system) {
			wrong = append(wrong, describeClock(r.name, r.system-system.system))
		}
	}
	slices.Sort(wrong)
	if len(wrong) > 0 {
		parts = append(parts, strings.Join(wrong, ", ")+adviceSynchronize)
	}
	parts = append(parts, describeDissent(all, window)...)

	window.margin += system.margin
	if window.differs(window.window, system.system) {
		parts = append(parts, fmt.Sprintf("the cluster's time for windows is %s, and is corrected by 1 ms per second: "+
			"to correct it at once, stop all nodes and then start them", aheadOrBehind(window.window-system.system)))
	}
	return strings.Join(parts, "; ")
}

// describeClient returns a client's report. all begins with its own reading.
func describeClient(all []reading, window reading) string {
	parts := describeDissent(all, window)
	if own := all[0]; len(all) > 1 && window.differs(window.window, own.system) {
		parts = append(parts, describeClock(own.name, own.system-window.window)+adviceSynchronize)
	}
	return strings.Join(parts, "; ")
}

// describeDissent names the peers that have kept another window time for long. A peer does so
// if it cannot connect to the nodes whose time it should take.
func describeDissent(all []reading, window reading) (parts []string) {
	for _, r := range all {
		if r.steadyFor() > ReadingLife && (r.leads(window) || window.leads(r)) {
			parts = append(parts, fmt.Sprintf("the time for windows on %s is %s: correct its clock, and restart it",
				r.name, aheadOrBehind(r.window-window.window)))
		}
	}
	return parts
}

// DescribeOwn returns the report of a node that has no other clocks to compare with, and whose window
// time is ahead of its system clock by offset. It is empty if the two agree on a possible date.
func DescribeOwn(window, offset time.Duration) string {
	const restart = "restart the node, or in a cluster stop all nodes and then start them"
	switch {
	case offset.Abs() > timing.MaxSkew:
		return fmt.Sprintf("the time for windows is %s, compared with this node's system clock: if that clock is wrong, correct it; "+
			"if it is right, %s", aheadOrBehind(offset), restart)
	case era(window) == 0:
		return fmt.Sprintf("the clock shows the year %d: set it, and then %s", time.Unix(0, int64(window)).UTC().Year(), restart)
	default:
		return ""
	}
}

func describeClock(name string, offset time.Duration) string {
	return fmt.Sprintf("the clock of %s is %s", name, aheadOrBehind(offset))
}

func aheadOrBehind(offset time.Duration) string {
	if offset < 0 {
		return describeLength(offset.Abs()) + " behind"
	}
	return describeLength(offset) + " ahead"
}

func describeLength(d time.Duration) string {
	const day = 24 * time.Hour
	switch {
	case d >= 2*year:
		return fmt.Sprintf("%.0f years", float64(d)/float64(year))
	case d >= 10*day:
		return fmt.Sprintf("%.0f days", float64(d)/float64(day))
	default:
		return d.Round(time.Second).String()
	}
}
