package limiter

// No result depends on these numbers. They make it rare that a counter runs out while one of its
// charges is tentative, because the denial must then wait.
const (
	spareCalls   = 8
	spareDivisor = 8
)

// HasTentativeRoom reports whether a charge of cost leaves room for eight more, and an eighth of the capacity.
func HasTentativeRoom(remaining, capacity, cost int64) bool {
	left := remaining - cost
	return cost == 0 || (left/spareCalls >= cost && left >= capacity/spareDivisor)
}
