// Package wire is the binary protocol between package client and a node's HTTP API.
//
// Applications do not need this package, and its names can change in any release.
//
// The JSON API rounds times to milliseconds, omits what the middleware needs for its headers,
// and cannot carry bytes that are not UTF-8. This protocol carries requests and decisions
// exactly. The package also has the formats of usage lists (usagequery.go).
//
// A client posts a batch of calls to /v1/check/batch with the content type [MediaType]. The
// [Answer] has one [Reply] for each [Call]. Both are length-prefixed, so a malformed call
// fails alone. An adjustment, an erasure or a limiter's reset is a batch of one, posted to its
// own route.
//
// The node evaluates the policies, because only it knows their secret values and overrides.
// The client runs an [Outline] of the policies over a [Snapshot] of the request, and sends
// what they read. If the node's policies read more, the node charges nothing and replies with
// what is missing. An outdated outline therefore costs a round trip, never a wrong decision.
//
// Later versions may append fields to a call, a reply or an answer. Readers ignore them. Any
// other change needs a new media type.
package wire
