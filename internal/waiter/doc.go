// Package waiter blocks callers until their requests are admitted.
//
// [Scheduler.Wait] queues the caller behind others with the same policy and key. Only
// the head of a queue checks, and it sleeps between checks for as long as the last
// denial said. A caller gives up as soon as it cannot pass before its deadline, which the
// head's answers and the costs of the callers before it can show (forecast.go).
//
// The order is first come, first served in one scheduler. Schedulers that share an empty token or
// leaky bucket take turns, although the owner keeps no queue (fairness.go). Each times its check to
// reach the owner when the next turn begins, plus a short yield that shrinks as it waits. So the one
// that has waited longest arrives first. A scheduler that wins every turn cannot see the others, so
// it yields only now and then, until it loses one.
//
// A sleep takes at least a millisecond, in which a fast token bucket would overflow. So at such a bucket, the
// head asks the owner to reserve a token that is due within a few milliseconds, and waits for it outside the
// queue (reserve.go). An owner that refuses just denies the check.
//
// There is no order between schedulers for other limits, for unequal costs, or against callers
// that do not wait.
package waiter
