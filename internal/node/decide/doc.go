// Package decide turns requests into decisions for one node.
//
// Every check takes the same four steps, which are in check.go:
//
//  1. resolve finds the policies that apply to the request. One that only covers it with a
//     cooldown applies while the key is banned.
//  2. prepare makes one call for each policy that counts it.
//  3. route sends the calls to their owners, which charge all of them or none. If an owner
//     does not answer, the policy's failure mode decides.
//  4. finish builds the decision, signs its receipt, notifies the observer, and publishes an
//     event for each threshold that an owner reports.
//
// A batch takes each step for many checks at once, and [Engine.Acquire] adds a concurrency
// lease to the calls.
//
// Two kinds of work have no policies to resolve, and so go straight to the router. A
// settlement takes its limits from its receipt, and has no failure mode because it can be
// repeated. The Redis and Envoy listeners bring their own keys and limits (listener*.go).
//
// The engine does not know which node counts a key, and it never retries a denial.
package decide
