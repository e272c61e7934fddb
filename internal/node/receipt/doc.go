// Package receipt encodes and signs receipts. A client gets one from a check with an estimated
// cost, and returns it to settle the actual cost.
//
// A [Receipt] holds everything that a settlement needs: the subjects, their limits and the units
// charged. So any node can settle it, no node has to store it, and it stays valid when policies
// change.
//
// A receipt holds the key's fingerprint, never the key. Anyone who has it can settle it. The owner
// of the counters, not this package, ensures that it is settled only once.
package receipt
