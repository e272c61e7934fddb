// Package waiter blocks callers until their requests are admitted.
//
// [Scheduler.Wait] queues the caller behind others with the same policy and key. Only
// the head of a queue checks, and it sleeps between checks for as long as the last
// denial said. It gives up as soon as the request cannot pass before its deadline.
//
// The order is first come, first served on one node. There is no order between nodes.
package waiter
