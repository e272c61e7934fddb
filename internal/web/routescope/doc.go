// Package routescope names the counters of Go middleware that is given a rate but no name.
//
// A name must differ between routes, and be the same in every instance of a program. A [Scope]
// belongs to one node or client. Each call of httpapi.Limit adds a [Limit] to it, and each handler
// that the limit wraps is a [Mount]. The route is known only when a request arrives, and
// [Mount.Name] then uses the most stable facts that tell it from the others:
//
//   - A complete pattern, such as "POST /login", and the handler's name are enough.
//   - Other routes may have the same pattern behind http.StripPrefix, in a subtree, or in chi, which
//     leaves out the method. The name then includes the function that created the limit, and the
//     mount's position among that function's mounts with the same handler name, period and key.
//     The rounds of a loop have one position, since a loop over a map has no fixed order.
//   - Without a pattern, the round is all that tells the routes of a loop apart, so it is included.
//
// No name depends on a file, a line number, the count, or the order of requests.
package routescope
