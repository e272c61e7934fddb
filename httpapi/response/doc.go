// Package response writes the rate limit headers and the Retry-After of a response.
//
// [MergeLimits] reduces a request's decisions to one [Limit] for each enforced limit.
// [HeaderWriter.WriteLimits] computes a pace for each, which is how many units the client may spend over
// how many whole seconds, and sets the headers of the dialects in [Fields]. For a denial,
// [HeaderWriter.WriteRetryAfter] adds the longest wait.
//
// The figures are advice to a client, and may differ from the counter's. docs/reference/headers.md
// states what they promise.
package response
