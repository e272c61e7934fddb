package policy

import "github.com/murmurate/murmurate/limiter"

// LimitDetails holds the parts of a [LimitResult] that few limits have, so that the results of
// the others stay small. Read them through the methods of LimitResult.
type LimitDetails struct {
	// UnitName is the limit's currency or label; see [limiter.Limit.UnitName].
	UnitName string
	// Thresholds are the percentages that the call crossed, in ascending order.
	Thresholds []int
	// Charged is the amount that the call cost in a money limit.
	Charged Amount
	// Spare is what is left of the limits that this one spills to. Pooled is set in those.
	// See [LimitResult.Combined].
	Spare  int64
	Pooled bool
}

// newDetails returns the details of a result of l. crossed is [limiter.Result.Crossed].
func newDetails(l *limiter.Limit, crossed uint8) *LimitDetails {
	d := &LimitDetails{UnitName: l.UnitName}
	for i, percent := range l.NotifyAt {
		if crossed&(1<<i) != 0 {
			d.Thresholds = append(d.Thresholds, int(percent))
		}
	}
	return d
}

func (l *LimitResult) details() LimitDetails {
	if l.Details == nil {
		return LimitDetails{}
	}
	return *l.Details
}

// UnitLabel returns what the numbers of l count, such as "requests", "seconds" or "micro-usd".
func (l *LimitResult) UnitLabel() string {
	if name := l.details().UnitName; name != "" {
		return (&limiter.Limit{Unit: l.Unit, UnitName: name}).UnitLabel()
	}
	return l.Unit.String()
}

// Currency returns the currency of a money limit, such as "usd", and "" for any other limit. Each
// count of a money limit is an [Amount].
func (l *LimitResult) Currency() string {
	if l.Unit != limiter.Money {
		return ""
	}
	return l.details().UnitName
}

// Thresholds returns the percentages that this call crossed, in ascending order.
func (l *LimitResult) Thresholds() []int { return l.details().Thresholds }

// Charged returns the amount that this call cost in a money limit. If Repeated is set, the amount
// was not charged again.
func (l *LimitResult) Charged() Amount { return l.details().Charged }
