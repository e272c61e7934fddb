// Package clocks tests real nodes whose clocks are wrong, jump or stop, and nodes that have been away
// for days. The script e2e/long/clocks runs its tests.
package clocks
