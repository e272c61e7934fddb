// Package decide turns requests into decisions for one node.
//
// [Engine.Check] finds the policies that apply to a request, turns its key into a
// subject, and has the cluster's router charge the limits. If the owner does not
// answer, the policy's failure mode decides. The engine then signs the receipt, if one
// was requested, and reports the outcome to the observer and the log. A request that
// several policies apply to is charged by all of them or by none. [Engine.Settle]
// later replaces a receipt's estimate with the real cost.
//
// The engine does not know which node counts a key, and it never retries a denial.
package decide
