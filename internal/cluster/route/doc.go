// Package route sends each call to the node that holds its counters.
//
// [Router.Do] handles one call in four steps:
//
//  1. If [Local] has the counters, it decides the call here and waits for the disk or
//     the standby if the limit requires that (router.go).
//  2. Otherwise it tries the hot-key cache (hotkeys.go).
//  3. It forwards the call to the member that the [Locator] names (router.go).
//  4. If that fails, it follows redirects and waits for late replies until the deadline
//     (retry.go). It takes back any charge that the caller was not told about (doubt.go).
//
// A durable call carries a ticket through these steps, by which any owner recognizes it (ticket.go).
// So it can be sent again after a failure, and voided without knowing whether it has arrived.
//
// [Router.DoEach] handles a batch of independent calls with the same functions for each
// step (each.go). It has its own loop because it runs step 3 once per member rather than
// once per call, and because a call that must wait in step 1 or 4 moves to a goroutine
// so that it does not delay the rest. Do is not a batch of one because a local check must
// not pay for reading the clock, loading the view or setting up a batch.
//
// [Router.DoAll] charges several keys, all or none (all.go). It uses tentative charges
// far from the limits (atonce.go), and holds near them. It does no routing of its own.
//
// The router knows ownership only through Local and Locator. It applies no failure
// mode, and does not know whether a call that went unanswered was charged.
package route
