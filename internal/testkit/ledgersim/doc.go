// Package ledgersim runs the drivers and ledgers of a whole cluster on simulated clocks, disks and
// links. Only one goroutine runs at a time, so a seed determines a run completely.
//
// Each node (node.go) is the product's driver, with its streams, replication and disk, and the product's
// ledger, share and counter tables. The simulator supplies their time and goroutines (system.go), their
// sessions (network.go) and their store (disk.go). The membership (gossip.go) and the router (router.go,
// check.go, share.go) are models. The nodes do not synchronize their clocks.
// design/ledger.md explains the terms.
//
// Callers (callers.go) make checks, settlements and resets during faults (faults.go). Then the faults
// end, the callers repeat their open calls, and package audit compares what they saw with the
// usage that the owners report (judge.go).
// Counters that are not durable must have reached their replicas (ordinary.go).
//
// [Invoices] has the same faults, but its callers are customers (customer.go) whose plans change (plan.go),
// and an operator who adjusts (adjust.go) and restores (backup.go). A job bills the final rows (billing.go),
// and package audit judges each invoice (statement.go).
// restraint.go says when a customer avoids a call, because its invoice would be uncertain.
//
// [Mistakes] adds one mistake of an operator (mistakes.go) to the faults of [Random].
// [Mixed] adds members without a disk (diskless.go).
//
// In [Conserved], callers try to exceed limits with on_cut: conserve (conserved.go). The nodes spend, store and
// report their escrow with the product's code (escrow.go), and conservation.go judges the totals.
//
// The scripts in scripts.go play sequences of faults that are too rare for the random runs.
//
//	go test ./internal/testkit/ledgersim -run TestConserved -seeds 10000 -v
//	go test ./internal/testkit/ledgersim -run TestMistakes -seeds 5000 -v
//	go test ./internal/testkit/ledgersim -run TestInvoices -seeds 10000 -v
//	go test ./internal/testkit/ledgersim -run TestRandom -seeds 20000 -v
//	go test ./internal/testkit/ledgersim -run TestRandom -seed 42 -seeds 1 -args -trace
package ledgersim
