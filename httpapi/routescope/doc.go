// Package routescope names the counters of Go middleware that is given a rate but no name.
//
// Applications do not need this package, and its names can change in any release.
//
// A name must differ between routes, and be the same in every instance of a program. A [Scope]
// belongs to one node or client. Each call of httpapi.Limit adds a [Limit] to it, and each handler
// that the limit wraps is a [Mount]. The route is known only when a request arrives, and
// [Mount.Name] then gives the name.
//
// A limit is known by its routelimit.Identity, and not by its code. Limits with the same identity
// are numbered: stacked ones from the outside in, and others in the order of their creation. If a
// router gives no pattern, only that number tells its limits apart. The order of requests matters
// only while two routers have the same pattern and one of them has had no request; see
// [Scope.nameAmongTies].
//
// In a shared scope, a stock name or a tie that shows before the first request stops the program.
// What shows later is logged, and the request is counted.
package routescope
