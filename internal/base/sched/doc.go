// Package sched has the ways in which a goroutine gives way to others, or waits for its turn.
//
// [Lockstep] and [YieldToAll] wait for goroutines that are ready to run, so that a busy process does its
// work in batches. They use no timer, and so wait only for work that has arrived. A [Pacer] makes long
// work give way, and [Sleep] waits within a deadline.
//
// The runtime promises no order of goroutines. Use this package for speed and fairness, never
// for correctness.
package sched
