// Package murmurategrpc limits calls to a gRPC server.
//
// The interceptors pass each call to [httpapi.Middleware] as an HTTP/2 request, so they take the
// same keys and options, and the same policies apply. The path and pattern are the full method
// name, such as /shop.Orders/Create. The metadata are the headers, :authority is the host, and the
// peer is the remote address. There is no body; [Message] returns the request message.
//
// A denied call fails with RESOURCE_EXHAUSTED, or with UNAVAILABLE if the limiter could
// not decide and the failure mode is to deny. If waiting helps, the status has a
// google.rpc.RetryInfo.
//
// The rate limit headers become header metadata. A call that fails before it has sent
// anything gets them as trailers instead, because gRPC clients do not retry a call once
// they have received headers.
package murmurategrpc
