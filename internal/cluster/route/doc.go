// Package route has each call decided by the node that holds its counters.
//
// [Router.Do] decides a call on this node if [Local] has the counters. Otherwise it
// tries the hot-key cache, forwards the call to the member that the [Locator] names,
// and follows redirects until the deadline. [Router.DoEach] does the same for a batch,
// and [Router.DoAll] charges several keys, all or none.
//
// The router knows ownership only through Local and Locator. It applies no failure
// mode, and does not know whether a call that went unanswered was charged.
package route
