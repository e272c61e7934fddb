// Package years runs real nodes in compressed time, on the clocks of harness.Clocks.
// The command "e2e/long/run years" runs its tests.
package years
