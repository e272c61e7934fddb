package limiter

// UsedUp returns the result of a Peek of cost units at now, assuming that l's whole
// capacity was spent at since. It stands in for a counter whose state is unknown. since
// must not be after now.
func (l *Limit) UsedUp(since, now Instant, cost int64) (r Result) {
	equivalent := *l
	if l.Algorithm == SlidingLog || l.Algorithm == Concurrency { // nothing counts for more than a period
		equivalent.Algorithm = FixedWindow
		equivalent.Align = AlignFirst
	}
	takeAll := request{now: since.clamp(), limit: &equivalent, cost: l.Capacity(), take: true}
	peek := request{now: now.clamp(), limit: &equivalent, cost: max(cost, 0)}
	evaluate(evaluate(state{}, &takeAll, &r), &peek, &r)
	return r
}
