package limiter

// UsedUp is what a counter of l answers to a peek of cost units at now if nothing is
// known of it but that it was used up at since, which is not after now.
func (l *Limit) UsedUp(since, now Instant, cost int64) (r Result) {
	equivalent := *l
	if l.Algorithm == SlidingLog || l.Algorithm == Concurrency { // nothing counts for more than a period
		equivalent.Algorithm, equivalent.Align = FixedWindow, AlignFirst
	}
	takeAll := request{now: since.clamp(), limit: &equivalent, cost: l.Capacity(), take: true}
	peek := request{now: now.clamp(), limit: &equivalent, cost: max(cost, 0)}
	evaluate(evaluate(state{}, &takeAll, &r), &peek, &r)
	return r
}
