//go:build !invariants

package invariants

// Enabled is set when the checks are built in.
const Enabled = false
