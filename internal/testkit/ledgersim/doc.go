// Package ledgersim runs the ledger of a whole cluster in one goroutine, on simulated clocks, disks and
// links. A seed determines a run completely.
//
// Each node has the product's ownership machine, ledger, share and counter table. Books, records and
// shares pass through their real encodings. The driver (node.go, stream.go, disk.go) and the router
// (router.go, check.go, share.go) are models.
//
// Callers (callers.go) make checks, settlements and resets during faults (faults.go). Then the faults
// end, the callers repeat their open calls, and package audit compares what they saw with the
// usage that the owners report (judge.go).
//
// [Invoices] has the same faults, but its callers are customers (customer.go) whose plans change (plan.go),
// and an operator who adjusts (adjust.go) and restores (backup.go). A job bills the final rows (billing.go),
// and package audit judges each invoice (statement.go). restraint.go lists the calls that are left out.
//
// [Mistakes] adds one mistake of an operator (mistakes.go) to the faults of [Random].
// [Mixed] adds members without a disk (diskless.go).
//
//	go test ./internal/testkit/ledgersim -run TestMistakes -seeds 20000 -v
//	go test ./internal/testkit/ledgersim -run TestInvoices -seeds 50000 -v
//	go test ./internal/testkit/ledgersim -run TestRandom -seeds 100000 -v
//	go test ./internal/testkit/ledgersim -run TestRandom -seed 42 -seeds 1 -args -trace
package ledgersim
