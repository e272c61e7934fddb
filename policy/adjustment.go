package policy

// Adjustment adds to a key's usage, or subtracts from it, without a check.
type Adjustment struct {
	// Target selects the policy and the key. It must have no Network.
	Target Target
	// Cost changes every limit that takes a plain cost. It is negative to subtract.
	Cost int64
	// Costs is used in place of Cost, and changes only the limits that take one of them. Each cost
	// or amount may be negative.
	Costs Costs
	// ID, if not empty, makes the adjustment safe to repeat for at least a day.
	ID string
}

// Subtracts reports whether any of a's costs is negative.
func (a *Adjustment) Subtracts() bool {
	for _, units := range a.Costs {
		if units < 0 {
			return true
		}
	}
	return a.Cost < 0
}
