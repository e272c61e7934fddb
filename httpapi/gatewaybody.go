package httpapi

import "net/http"

// respondBeforeBody calls next, flushes the response, and only then drains r's body. Otherwise
// HTTP/1 holds the response until the body has arrived. next must set Content-Length, because
// the response is flushed before the handler returns.
//
// The body is drained here and not left to the server. After a full-duplex handler, the server
// would start its background read at the end of the body, collide with it, and drop the
// connection that the gateway wants to reuse.
func respondBeforeBody(w http.ResponseWriter, r *http.Request, next http.HandlerFunc) {
	if r.ContentLength == 0 {
		next(w, r)
		return
	}
	control := http.NewResponseController(w)
	_ = control.EnableFullDuplex() // HTTP/2 is always full duplex
	next(w, r)
	_ = control.Flush()
	if r.Body.Close() != nil {
		// The end of the body is unknown, so the connection cannot be reused.
		panic(http.ErrAbortHandler)
	}
}
