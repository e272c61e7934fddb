// Package years runs real nodes in compressed time, on the clocks of harness.Clocks.
// The script e2e/long/years runs its tests.
package years
