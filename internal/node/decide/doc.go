// Package decide turns requests into decisions for one node.
//
// # One check
//
// Suppose that a request matches two policies, one keyed by address and one by API key.
// [Engine.Check] takes it through five steps, which are in check.go:
//
//  1. resolve finds the two policies, with the request's key, limits and costs in each.
//  2. admit waits in the node's queue if too many checks are in flight (admit.go). After that, owners
//     say whether a policy that only covers the request has banned the key (covered.go), and what
//     enclosing middleware has already charged is deducted (nested.go).
//  3. prepare makes a part for each policy (part.go). The part holds a [limiter.Call] with the
//     key's fingerprint, the limits and the costs. A durable call also gets a stamp (stamp.go).
//  4. route gives the calls to the router, which has their owners charge both or neither. If an
//     owner does not answer, that policy's failure mode allows, denies or uses this node's share
//     of the limit (failure.go).
//  5. finish combines the results into one decision. It publishes an event for each threshold that
//     was crossed (thresholds.go), signs the receipt if one was requested (receipts.go), and
//     notifies the observer (observe.go).
//
// # Other requests
//
// Peeks, resets and pauses take the same steps with another operation. A batch takes each step for
// many checks at once (batch.go), and [Engine.Acquire] adds a concurrency lease to the calls. A client's
// report of the denials that it has cached is a peek that is observed once for each (cacheddenials.go).
//
// A settlement takes its limits from its receipt (settle.go), and an adjustment first asks the owners
// which counters its key uses (adjust.go). Neither fails open or closed: the caller gets an error and
// can repeat the request. The Redis and Envoy listeners bring their own keys and limits, and go
// through the same queue to the router (listener*.go, execute.go).
//
// # What is not promised
//
//   - An error does not mean a denial. If an owner fails, a check returns both the error and the
//     failure mode's decision.
//   - An error does not mean that nothing was charged; see [NotCharged].
//   - The checks of a batch are independent, and need not be decided in order.
//   - The engine never retries a denial, and leaves it to the router to find a key's owner.
//   - [Engine.SettleSoon] keeps a settlement only in memory, and gives up after a few attempts.
package decide
