package policy

import (
	"slices"
	"strings"
	"time"

	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy/internal/quantity"
)

// ThresholdEvent reports that a key's usage has reached one of a limit's NotifyAt percentages.
type ThresholdEvent struct {
	// ID is the same on every node for one counter, threshold, count and period. Use it to drop
	// duplicates.
	ID string
	// Time is when the node learned of the crossing.
	Time time.Time
	// Policy and Limit are the names of the policy and its limit.
	Policy, Limit string
	// Threshold is the percentage of Count that was reached.
	Threshold int
	// Used is the usage, including any beyond Count. For a money limit both are an [Amount].
	Used, Count int64
	// Unit is the limit's [limiter.Limit.UnitLabel]. Currency is empty unless it counts money.
	Unit, Currency string
	// Shadow is set if the policy is in shadow mode.
	Shadow bool
	// PeriodStart and PeriodEnd bound the window. They are zero for a lifetime limit.
	PeriodStart, PeriodEnd time.Time
	// Fingerprint identifies the key in lookups, resets and overrides.
	Fingerprint string
	// Key is empty unless the operator has opted in.
	Key string
}

// maxSoftThreshold is the highest threshold of a soft limit, in percent.
const maxSoftThreshold = 1000

// parseThresholds sets NotifyAt, in ascending order. The percent sign is required, because a bare
// number could also be a count or a fraction.
func (r *specParser) parseThresholds() {
	if r.spec.NotifyAt == nil {
		return
	}
	if n := len(*r.spec.NotifyAt); n == 0 || n > len(r.limit.NotifyAt) {
		r.report("notify_at", "must list 1 to %d percentages, such as [80%%, 100%%], got %d", len(r.limit.NotifyAt), n)
		return
	}
	var percents []uint16
	for _, written := range *r.spec.NotifyAt {
		digits, hasSign := strings.CutSuffix(strings.TrimSpace(written), "%")
		digits = strings.TrimSpace(digits)
		switch n := quantity.ParseSaturating(digits); {
		case !hasSign || !quantity.IsDigits(digits):
			r.report("notify_at", "must be whole percentages with a percent sign, such as 80%%, got %q", clip(written))
		case n < 1 || n > maxSoftThreshold:
			r.report("notify_at", "must be 1%% to 100%%, or up to %d%% in a soft limit, got %q", maxSoftThreshold, clip(written))
		case slices.Contains(percents, uint16(n)):
			r.report("notify_at", "%d%% is listed twice", n)
		default:
			percents = append(percents, uint16(n))
		}
	}
	slices.Sort(percents)
	copy(r.limit.NotifyAt[:], percents)
}

// inheritThresholds gives l those thresholds of own that it can have, unless it has its own.
func inheritThresholds(l, own *limiter.Limit) {
	if l.NotifyAt[0] != 0 || !l.Algorithm.Windowed() {
		return
	}
	for i, percent := range own.NotifyAt {
		if percent <= 100 || l.Soft {
			l.NotifyAt[i] = percent
		}
	}
}
