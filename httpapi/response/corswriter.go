package response

import (
	"bufio"
	"io"
	"net"
	"net/http"
)

// KeepExposed runs next and restores the headers of [Origins.Admit] before they are
// sent. An application's CORS layer usually overwrites them with its own.
func KeepExposed(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		e := &exposingWriter{ResponseWriter: w}
		if _, ok := w.(http.Hijacker); ok {
			next.ServeHTTP(hijackableExposingWriter{e}, r)
		} else {
			next.ServeHTTP(e, r)
		}
		e.restore() // next may have written nothing
	})
}

// exposingWriter restores the CORS headers of an admitted response just before they are sent.
type exposingWriter struct {
	http.ResponseWriter
	sent bool
}

// restore adds the CORS headers, once.
func (e *exposingWriter) restore() {
	if !e.sent {
		e.sent = true
		addOnce(e.Header(), "Vary", "Origin")
		addOnce(e.Header(), ExposeHeaders, LimitHeaders)
	}
}

func (e *exposingWriter) WriteHeader(status int) {
	if status >= http.StatusOK {
		e.restore()
	}
	e.ResponseWriter.WriteHeader(status)
}

func (e *exposingWriter) Write(p []byte) (int, error) {
	e.restore()
	return e.ResponseWriter.Write(p)
}

// ReadFrom keeps sendfile available.
func (e *exposingWriter) ReadFrom(src io.Reader) (int64, error) {
	e.restore()
	return io.Copy(e.ResponseWriter, src)
}

func (e *exposingWriter) Flush() { _ = e.FlushError() }

// FlushError is what http.ResponseController calls.
func (e *exposingWriter) FlushError() error {
	e.restore()
	return http.NewResponseController(e.ResponseWriter).Flush()
}

// Unwrap is for http.ResponseController.
func (e *exposingWriter) Unwrap() http.ResponseWriter { return e.ResponseWriter }

// hijackableExposingWriter is an exposingWriter that implements http.Hijacker.
type hijackableExposingWriter struct{ *exposingWriter }

func (e hijackableExposingWriter) Hijack() (net.Conn, *bufio.ReadWriter, error) {
	e.sent = true
	return http.NewResponseController(e.ResponseWriter).Hijack()
}
