// Package remote sends HTTP requests to one of several equivalent servers.
//
// Applications do not need this package, and its names can change in any release.
//
// A [Pool] has an endpoint for each IP address of each URL. [Pool.Do] picks the healthy
// endpoint with the fewest requests in flight. It moves on to another only if the request is
// idempotent, no byte of it was written, or the server refused it without executing it.
//
// An endpoint that fails is avoided and probed in the background until it answers. One that
// timed out is not used at all meanwhile, so callers do not wait for it again. Time in which this
// process waits for a processor does not make an endpoint time out.
//
// A [Batcher] joins the messages of concurrent callers into one request. A lone caller writes its own
// request and reads the response (begin.go, direct*.go). If that takes more than a few milliseconds or
// fails, a goroutine goes on with it, so a caller can always leave without ending the request.
package remote
