// Package httploop serves an [net/http.Handler] faster than net/http does, with the same answers.
//
// Applications do not need this package, and its names can change in any release.
//
// A [Server] owns each connection and looks at one request at a time. If the request is
// ordinary and its route is hot, fasthttp parses it, and the handler gets a Request and a
// ResponseWriter that the connection reuses. For any other request, the server lends the
// connection to a net/http server, and takes it back when that has answered. HTTP/2
// connections go to net/http for good.
//
// Under overload, hot requests wait in a queue, so that the other sockets of the process do not
// wait behind them.
//
// A handler of a hot route may keep the strings of a request, but not the Request, its URL,
// its Header or its Body. Its response is buffered whole, so it cannot stream, or send a 1xx
// status or trailers. Its context ends when the client disconnects, not when it returns. No
// handler can hijack a connection.
//
// Unlike net/http, the server refuses Transfer-Encoding in HTTP/1.0 or beside Content-Length,
// and drops clients that the memory budget has no room for.
package httploop
