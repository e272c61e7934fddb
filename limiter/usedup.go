package limiter

// UsedUp returns the result of a Peek of cost units at now, assuming that l's whole
// capacity was spent at since. It stands in for a counter whose state is unknown. since
// must not be after now.
func (l *Limit) UsedUp(since, now Instant, cost int64) (r Result) {
	equivalent := *l
	switch {
	case l.Algorithm.Properties().KeepsList:
		// evaluate does not handle lists. They free all that was spent at since after one period, just
		// as a window does that began then.
		equivalent.Algorithm = FixedWindow
		equivalent.Align = AlignFirst
	case !l.Algorithm.known(): // nothing has validated l
		equivalent.Algorithm = FixedWindow
	}

	takeAll := request{now: since.clamp(), limit: &equivalent, cost: l.Capacity(), take: true}
	usedUp := evaluate(state{}, &takeAll, &r)

	peek := request{now: now.clamp(), limit: &equivalent, cost: max(cost, 0)}
	evaluate(usedUp, &peek, &r)
	return r
}
