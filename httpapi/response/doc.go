// Package response writes what a client sees of a decision: the rate limit headers, Retry-After, the
// CORS headers, and the body of a denial or of another [Problem].
//
// Applications use some of these types under their names in package httpapi. The other names can change
// in any release.
//
// [Responder.SetHeaders] is the one step from a decision to headers, and [Responder.Deny] sends a denial.
//
// [MergeLimits] reduces a request's decisions to one [Limit] for each enforced limit.
// [HeaderWriter.WriteLimits] computes a pace for each, which is how many units the client may spend over
// how many whole seconds, and sets the headers of the dialects in [Fields]. For a denial,
// [HeaderWriter.WriteRetryAfter] adds the longest wait.
//
// The figures are advice to a client, and may differ from the counter's. docs/reference/http.md#rate-limit-headers
// states what they promise.
package response
