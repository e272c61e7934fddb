// Package sched lets a goroutine wait for others that are ready to run, so that a busy process
// does its work in batches. It uses no timer, and so waits only for work that has arrived.
//
// The runtime promises no order of goroutines. Use this package for speed and fairness, never
// for correctness.
package sched
