// Package routescope names the counters of Go middleware that is given a rate but no name.
//
// A name must differ between routes, and be the same in every instance of a program. A [Scope]
// belongs to one node or client. Each call of httpapi.Limit adds a [Limit] to it, and each handler
// that the limit wraps is a [Mount]. The route is known only when a request arrives, and
// [Mount.Name] then follows one of two rules.
//
// If the application has a name, a limit is known by its routelimit.Identity, and not by its code.
// Limits with the same identity are numbered: stacked ones from the outside in, and others in the
// order of their creation. If a router gives no pattern, only that number tells its limits apart.
//
// Otherwise, the name is the one that earlier releases derive from the code:
//
//   - A complete pattern, such as "POST /login", and the handler's name are enough.
//   - Other routes may have the same pattern behind http.StripPrefix, in a subtree, or in chi, which
//     leaves out the method. The name then includes the function that created the limit, and the
//     mount's position among that function's mounts with the same handler name, period and key.
//     The rounds of a loop have one position, since a loop over a map has no fixed order.
//   - Without a pattern, the round is all that tells the routes of a loop apart, so it is included.
//
// No name depends on a file, a line number or the count. The order of requests matters only while
// two routers have the same pattern and one of them has had no request; see [Scope.nameAmongTies].
package routescope
