package limiter

// SpillCascade has the indexes of a call's limits that share one cost, in the order in which they are used:
// an allowance, then the credits that it spills to. The cost is that of the first.
type SpillCascade []int

// Spend divides units among the limits. Each takes what it has room for, and the last also takes
// what is left. The result is in the order of c.
func (c SpillCascade) Spend(units int64, room func(i int) int64) []int64 {
	parts := make([]int64, len(c))
	for place, i := range c {
		parts[place] = min(units, max(room(i), 0))
		units -= parts[place]
	}
	parts[len(c)-1] += units
	return parts
}

// Change is like Spend if units is positive. Otherwise it takes units back in the opposite order, from
// each limit at most what that was charged, and the parts are negative.
func (c SpillCascade) Change(units int64, room, charged func(i int) int64) []int64 {
	if units >= 0 {
		return c.Spend(units, room)
	}
	parts := make([]int64, len(c))
	for place := len(c) - 1; place >= 0; place-- {
		parts[place] = max(units, -charged(c[place]))
		units -= parts[place]
	}
	return parts
}

// SpillRoom returns how many more units a limit takes before the next of its cascade is used.
func SpillRoom(count, used int64, soft bool) int64 {
	const unbounded = 1 << 56 // exceeds any cost, and a cascade's sum cannot overflow
	if soft {
		return unbounded
	}
	return max(count-used, 0)
}
