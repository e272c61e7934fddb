// Package policyset answers questions about a set of policies before the node decides a request.
//
// A handler calls [MatchAhead] to find the policies that will apply, and [TakesSlots] to learn
// whether the request needs a lease. A [Cache] keeps an answer that depends only on the set. The
// node matches the request again, so after a reload it may apply other policies.
//
// [IsInline] tells the name of an inline policy from those of the set, and [Declare] narrows such a name
// to the limits of one caller.
package policyset
