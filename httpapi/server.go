package httpapi

import (
	"log/slog"
	"net/http"
	"time"

	"github.com/murmurate/murmurate/internal/base/socket"
)

const (
	// readHeaderTimeout disconnects clients that send headers too slowly.
	readHeaderTimeout = 5 * time.Second
	// readTimeout disconnects clients that send the body too slowly.
	readTimeout = 20 * time.Second
	// writeTimeout disconnects clients that do not read the response. It starts after the
	// headers, so it also covers reading the body.
	writeTimeout = 40 * time.Second
	// idleTimeout is longer than that of the usual proxies (60 s): a proxy
	// that reuses a connection just as the server closes it fails a request.
	idleTimeout = 2 * time.Minute
	// maxHeaderBytes is room for the longest key in a path, escaped, several
	// times over.
	maxHeaderBytes = 32 << 10
)

// NewServer returns a server for h with timeouts against slow clients. It logs connection
// errors to log at debug level, because clients can cause them at any rate. The caller may set
// other fields, and starts the server.
//
// The server closes the connection after each HTTP/1.0 request.
func NewServer(h http.Handler, log *slog.Logger) *http.Server {
	return &http.Server{
		ErrorLog:          slog.NewLogLogger(log.Handler(), slog.LevelDebug),
		Handler:           closeAfterHTTP10(h),
		ConnContext:       socket.WithConn,
		ReadHeaderTimeout: readHeaderTimeout,
		ReadTimeout:       readTimeout,
		WriteTimeout:      writeTimeout,
		IdleTimeout:       idleTimeout,
		MaxHeaderBytes:    maxHeaderBytes,
		// Gateways pass on all of a client's header lines, so only their size is limited.
		MaxHeaderValueCount: maxHeaderBytes,
	}
}

// closeAfterHTTP10 closes the connection after every HTTP/1.0 request. That is required if the
// request has Transfer-Encoding (RFC 9112, section 6.1), and net/http hides that header from
// handlers.
func closeAfterHTTP10(next http.Handler) http.Handler {
	if next == nil {
		next = http.DefaultServeMux
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !r.ProtoAtLeast(1, 1) {
			w.Header().Set("Connection", "close")
		}
		next.ServeHTTP(w, r)
	})
}
