package limiter

import (
	"slices"
	"time"
)

// A cascade of limits is decided as one limit: its first, with the room of the others added to its
// count. So holds and cooldowns concern only that limit. The charge is divided afterwards, by the
// usage alone. A hold that is canceled therefore never makes another call spend credits.

// SpillCascades returns the limits of c that are linked by [Limit.SpillTo], or nil if there are none.
// It is for the node's own use.
func (c *Call) SpillCascades() []SpillCascade {
	for i := range c.Charges {
		if l := c.Charges[i].Limit; l != nil && l.SpillTo != "" {
			return c.findCascades()
		}
	}
	return nil
}

// findCascades implements SpillCascades. A cascade lists indexes of c.Charges, in the order in which they are spent.
func (c *Call) findCascades() (cascades []SpillCascade) {
	next := make([]int, len(c.Charges)) // the charge that each one spills to, or -1
	isTarget := make([]bool, len(c.Charges))
	for i := range c.Charges {
		next[i] = -1

		// With one way into each limit, no cascade can lead into a cycle.
		to := slices.IndexFunc(c.Charges, c.Charges[i].spillsTo)
		if to >= 0 && !isTarget[to] {
			next[i] = to
			isTarget[to] = true
		}
	}

	// A cascade begins at a limit that spills, and that no other limit spills to.
	for first := range next {
		if isTarget[first] || next[first] < 0 {
			continue
		}
		var cascade SpillCascade
		for i := first; i >= 0; i = next[i] {
			cascade = append(cascade, i)
		}
		cascades = append(cascades, cascade)
	}
	return cascades
}

// spillsTo reports whether c's SpillTo is the counter of other. A forwarded call does not carry
// the names of its limits. So spillsTo tests whether that name would give other the tag that it has.
func (c *Charge) spillsTo(other Charge) bool {
	if c.Limit.SpillTo == "" || !c.isPinned() || !other.isPinned() {
		return false
	}
	named := *other.Limit
	named.Counter = c.Limit.SpillTo
	return named.Tag() == other.Tag
}

// runSpilling is runPinned for a call with cascades.
func (s *shard) runSpilling(now Instant, partition uint, call *Call, cascades []SpillCascade, results []Result, attempt Attempt) error {
	usedBefore := make([]int64, len(call.Charges))
	room := func(i int) int64 {
		l := call.Charges[i].Limit
		return SpillRoom(l.Count, usedBefore[i], l.Soft)
	}

	// Decide a copy of the call, in which the first limit of each cascade has the room of all.
	pooled := *call
	pooled.Charges = slices.Clone(call.Charges)
	for _, cascade := range cascades {
		for _, i := range cascade {
			if call.Op != Reset { // a reset is about to clear the usage
				usedBefore[i] = s.openWindow(now, call.Subject, &call.Charges[i]).used
			}
		}
		poolCascade(pooled.Charges, cascade, usedBefore[cascade[0]], room)
	}
	if err := s.runPinned(now, partition, &pooled, results, attempt); err != nil {
		return err
	}

	// Move what each first limit had no room for to the later ones.
	for _, cascade := range cascades {
		first := cascade[0]
		usedAfter := s.openWindow(now, call.Subject, &call.Charges[first]).used
		charged := usedAfter - usedBefore[first]
		if charged > room(first) {
			s.moveOverflow(now, call, cascade, cascade.Spend(charged, room))
		}
		s.describeCascade(now, call, cascade, results)
	}
	return nil
}

// openWindow returns the state of a windowed counter, or the zero state if its window has ended.
func (s *shard) openWindow(now Instant, subject Subject, c *Charge) windowState {
	if at := s.find(subject, c); at >= 0 && now.Wall < windowStateOf(s.cells.at(at).state).end {
		return windowStateOf(s.cells.at(at).state)
	}
	return windowState{}
}

// poolCascade gives the first limit of a cascade, which has the given usage, the room of all. The others
// then neither charge nor deny.
func poolCascade(charges []Charge, cascade SpillCascade, used int64, room func(i int) int64) {
	first := cascade[0]
	pool := *charges[first].Limit

	// If the first limit is already exceeded, its excess must not use up the room of the others.
	pool.Count = max(pool.Count, used)
	for _, i := range cascade[1:] {
		c := &charges[i]
		pool.Count = min(pool.Count+room(i), MaxCount)
		pool.Soft = pool.Soft || c.Limit.Soft

		idle := *c.Limit
		idle.Soft = true
		*c = Charge{Limit: &idle, Tag: c.Tag, Origin: c.Origin, Group: c.Group}
	}

	// A cost above MaxCount stands for one above the configured maximum. It must be denied, and a
	// soft pool would charge it instead.
	pool.Soft = pool.Soft && charges[first].Cost <= MaxCount
	charges[first].Limit = &pool
}

// moveOverflow divides a charge that the first limit of a cascade has taken in full. It charges each
// later limit its element of parts, and refunds their sum to the first.
func (s *shard) moveOverflow(now Instant, call *Call, cascade SpillCascade, parts []int64) {
	if !s.cells.hasRoom(len(cascade)) {
		s.rebuild(now, len(cascade))
	}

	overflow := call.Charges[cascade[0]]
	overflow.Cost = 0
	for place := 1; place < len(cascade); place++ {
		c := call.Charges[cascade[place]]
		c.Cost = parts[place]
		if c.Cost == 0 {
			continue
		}

		if s.find(call.Subject, &c) < 0 {
			s.budget.add(1) // the call is admitted, so a full table does not stop it
		}
		s.forceCharge(now, call, &c)
		overflow.Cost += c.Cost
	}
	s.refundNewest(now, call.Subject, &overflow)
}

// describeCascade gives each limit of a cascade a result with its own usage. Whether the call is
// admitted, and when to retry it, is the same in all of them.
func (s *shard) describeCascade(now Instant, call *Call, cascade SpillCascade, results []Result) {
	pool := results[cascade[0]]
	for _, i := range cascade {
		c := &call.Charges[i]
		r := &results[i]
		s.peekCell(s.find(call.Subject, c), &request{now: now, limit: c.Limit}, r)
		r.Allowed = pool.Allowed
		r.Contended = pool.Contended
		r.Repeated = pool.Repeated
		r.ReceiptOffset = pool.ReceiptOffset
		r.RetryAfter = pool.RetryAfter
	}
	if pool.Allowed || pool.Contended || pool.Repeated {
		return
	}

	// The pool's wait assumes the window of the first limit, but another limit may reset earlier.
	wait := waitForRoom(call, cascade, results)
	cooldown := s.cooldownLeft(now, call.Subject, &call.Charges[cascade[0]])
	pause := s.pauseLeft(now, call.Subject)
	for _, i := range cascade {
		r := &results[i]
		r.RetryAfter = wait
		if cooldown > 0 {
			r.denyForCooldown(cooldown)
		}
		if pause > 0 {
			r.denyFor(pause)
		}
	}
}

// waitForRoom returns the time until enough limits of a cascade have reset to admit its cost, or Never.
func waitForRoom(call *Call, cascade SpillCascade, results []Result) time.Duration {
	cost := max(call.Charges[cascade[0]].Cost, 1)
	if cost > MaxCount {
		return Never
	}

	// The room grows only when a limit resets, so try those times in order.
	waits := []time.Duration{0}
	for _, i := range cascade {
		if call.Charges[i].Limit.Calendar != Lifetime {
			waits = append(waits, results[i].ResetAfter)
		}
	}
	slices.Sort(waits)

	for _, wait := range waits {
		var room int64
		for _, i := range cascade {
			l := call.Charges[i].Limit
			used := l.Count - results[i].Remaining
			if results[i].ResetAfter <= wait {
				used = 0
			}
			room += SpillRoom(l.Count, used, l.Soft)
		}
		if room >= cost {
			return wait
		}
	}
	return Never
}

// relieveCascades lets refunded credits end the cooldown of their cascade, which its first limit has.
func (s *shard) relieveCascades(call *Call, changes []DurableChange) {
	for _, cascade := range call.SpillCascades() {
		for _, i := range cascade[1:] {
			if units := changes[i].Units; units < 0 {
				s.relieveCooldown(call.Subject, &call.Charges[cascade[0]], -units)
			}
		}
	}
}
