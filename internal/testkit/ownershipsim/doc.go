// Package ownershipsim runs ownership machines in one goroutine, on simulated clocks, disks
// and links. A seed determines a run completely.
//
// Each node has a small driver (node.go) that keeps a few counters per partition
// and carries out the machine's outputs. Calls (calls.go) follow the decisions
// that a real check would follow. The invariants (invariants.go) are checked after
// every step, whatever faults and membership changes are under way.
//
//	go test ./internal/testkit/ownershipsim -run TestRandom -seeds 100000
//	go test ./internal/testkit/ownershipsim -run TestRandom -seed 42 -seeds 1 -args -trace
//	go test ./internal/testkit/ownershipsim -run TestExplore -depth 2 -timeout 0
//
// The driver is a model. Its table and journal writes are atomic, and a call takes
// no time to travel. Only the ownership package is the product's code.
package ownershipsim
