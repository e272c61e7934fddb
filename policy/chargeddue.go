package policy

// PaidInFull stands in a list of the units that are due for a limit that needs no further call.
// Applied.WithUnits leaves that limit out. A limit with 0 units due is still checked.
const PaidInFull = -1

// AllPaid reports whether every element of due is PaidInFull. Applied.WithUnits does not take such a list.
func AllPaid(due []int64) bool {
	for _, units := range due {
		if units != PaidInFull {
			return false
		}
	}
	return true
}
