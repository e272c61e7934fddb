// Package clocks tests real nodes whose clocks are wrong, jump or stop, and nodes that have been away
// for days. The command "e2e/long/run clocks" runs its tests.
package clocks
