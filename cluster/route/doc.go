// Package route sends each call to the node that holds its counters.
//
// Applications do not need this package, and its names can change in any release.
//
// # One check
//
// A check with one policy is one call to [Router.Do], which takes up to five steps:
//
//  1. If [Local] has the counters, it decides the call. Do then waits for the disk or the
//     standby if the limit requires that (router.go).
//  2. Otherwise the hot-key cache may answer from a token loan or a recent denial (hotkeys.go).
//  3. Otherwise Do forwards the call to the member that the [Locator] names (router.go).
//  4. If that attempt fails, a retrier follows redirects, waits for late replies, and waits for
//     the standby of a dead owner to take over, until the deadline (retry.go, takeover.go). If the
//     owner is only slow, it goes on into overtime (late.go).
//  5. If no attempt succeeds, Do arranges to take back any charge that the caller is not told
//     about (doubt.go). It asks the standby how much of the limit is left, so that this node's
//     [Share] starts from that (estimate.go), and returns an error.
//
// A durable call carries a ticket through these steps, by which any owner recognizes it (ticket.go).
// So it can be sent again after a failure. It can also be voided: the owner takes its charge back,
// or refuses the call if it has yet to arrive. Redis programs have their own rules for steps 4
// and 5 (program.go).
//
// # Several calls
//
// [Router.DoEach] handles a batch of independent calls with the same functions for each
// step (each.go). It has its own loop because it runs step 3 once per member rather than
// once per call, and because a call that must wait in step 1 or 4 moves to a goroutine
// so that it does not delay the rest. Do is not a batch of one because a local check must
// not pay for reading the clock, loading the view or setting up a batch.
//
// [Router.DoAll] charges several keys, all or none (all.go). It uses tentative charges far from
// the limits (atonce.go), and holds near them (holds.go). It sends its calls with Do and DoEach.
//
// # What is not promised
//
//   - An error does not mean that nothing was charged. A charge is taken back in the background,
//     and one without a ticket stays if the owner's reply never arrives.
//   - A Take without a ticket or an ID can count twice if its owner dies while deciding it.
//   - DoAll does not isolate requests. Other calls can see units that it later gives back.
//   - The router applies no failure mode after an error; its caller does.
//   - The router knows ownership only through Local and Locator, and may ask the wrong member.
//     It relies on that member to redirect the call.
package route
