package invariants

// Check panics unless an invariant holds. rule names the type and states the invariant, as in
// "queue: size is the sum of the items' sizes".
func Check(holds bool, rule string) {
	if !holds {
		panic("invariant violated: " + rule)
	}
}
