// Package waiter blocks callers until their requests are admitted.
//
// [Scheduler.Wait] queues the caller behind others with the same policy and key, where it stays until it is
// admitted (queue.go). Callers begin their checks in that order. Each begins when the owner's latest answer
// shows room for it and for all checks in flight (outlook.go), without waiting for those to be answered.
// So a slow round trip does not lower the rate, and a small cost does not take what a large one waits for.
//
// If no answer shows room soon, the caller waits until it is the head of the queue. The head asks the owner, and
// sleeps between checks for as long as the last denial said. A caller gives up as soon as it cannot pass before its
// deadline, which the answers and the costs of the callers before it can show (forecast.go).
//
// The order is first come, first served in one scheduler. Schedulers that share an empty token or
// leaky bucket take turns, although the owner keeps no queue (fairness.go). Each times its check to
// reach the owner when the next turn begins, plus a short deferral that shrinks as it waits. So the one
// that has waited longest arrives first. A scheduler that wins every turn cannot see the others, so
// it gives way only now and then, until it loses one.
//
// A sleep takes at least a millisecond, in which a fast token bucket would overflow. So a caller asks the owner
// to reserve a token that is due within a few milliseconds, and waits for it outside the queue (reserve.go).
// An owner that refuses just denies the check.
//
// Checks that are in flight together can be decided in any order, and one can be denied while a later one is admitted.
// After a denial, no new caller checks until the denied one has been admitted.
// There is no order between schedulers for other limits, for unequal costs, or against callers
// that do not wait.
package waiter
