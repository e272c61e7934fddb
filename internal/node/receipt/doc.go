// Package receipt encodes and signs receipts. A client gets one from a check with an estimated
// cost, and returns it to settle the actual cost.
//
// A [Receipt] holds everything that a settlement needs: the subjects, their limits, prices and
// charges. So any node can settle it, no node has to store it, and it stays valid when policies
// change.
//
// A receipt holds the key's fingerprint. It holds the key only if threshold events carry keys, or if
// the policy stores them. It is not encrypted, and anyone who has it can settle it. The owner of the
// counters, not this package, ensures that it is settled only once.
package receipt
