package middleware

import (
	"bufio"
	"context"
	"io"
	"net"
	"net/http"
	"reflect"

	"github.com/murmurate/murmurate/httpapi/response"
)

// keeper is the handler's ResponseWriter. A handler that is a proxy copies the rate limit headers of
// another service into the response, so the keeper merges them with the middleware's before they are sent.
type keeper struct {
	http.ResponseWriter
	header  http.Header // nil until watch
	written response.Written
	sent    bool
}

// headerHooker is the ResponseWriter of an adapter whose framework has its own way to act before
// the headers are sent. Such a writer is not wrapped.
type headerHooker interface {
	BeforeHeaders(hook func(status int))
}

// watch returns the ResponseWriter for the handler, which implements http.Hijacker only if w does.
// The caller must call finish after the handler.
func (k *keeper) watch(w http.ResponseWriter, written response.Written) http.ResponseWriter {
	if written.IsZero() {
		return w
	}
	k.ResponseWriter = w
	k.header = w.Header()
	k.written = written
	if hooker, ok := w.(headerHooker); ok {
		hooker.BeforeHeaders(func(status int) { k.written.KeepTighter(k.header, status) })
		return w
	}
	if _, ok := w.(http.Hijacker); ok {
		return hijackableKeeper{k}
	}
	return k
}

// finish covers a handler that has written nothing.
func (k *keeper) finish() {
	if k.header != nil {
		k.merge(http.StatusOK)
	}
}

// replaceEnclosing tells the keepers of enclosing middleware that h has new headers, which report their limits too.
func replaceEnclosing(ctx context.Context, h http.Header, written response.Written) {
	for !written.IsZero() {
		outer, nested := ctx.Value(stateKey{}).(*requestState)
		if !nested {
			return
		}
		// A batch handler passes requests with responses of their own through the same middleware.
		if isSameHeader(outer.keeper.header, h) {
			outer.keeper.written = written
		}
		ctx = outer.attributes.Request.Context()
	}
}

func isSameHeader(a, b http.Header) bool {
	return reflect.ValueOf(a).UnsafePointer() == reflect.ValueOf(b).UnsafePointer()
}

// merge merges the headers, once.
func (k *keeper) merge(status int) {
	if !k.sent {
		k.sent = true
		k.written.KeepTighter(k.header, status)
	}
}

func (k *keeper) WriteHeader(status int) {
	if status >= http.StatusOK {
		k.merge(status)
	}
	k.ResponseWriter.WriteHeader(status)
}

func (k *keeper) Write(p []byte) (int, error) {
	k.merge(http.StatusOK)
	return k.ResponseWriter.Write(p)
}

// WriteString implements io.StringWriter, which saves a copy.
func (k *keeper) WriteString(s string) (int, error) {
	k.merge(http.StatusOK)
	return io.WriteString(k.ResponseWriter, s)
}

// ReadFrom keeps sendfile available.
func (k *keeper) ReadFrom(src io.Reader) (int64, error) {
	k.merge(http.StatusOK)
	return io.Copy(k.ResponseWriter, src)
}

// Flush implements http.Flusher.
func (k *keeper) Flush() { _ = k.FlushError() }

// FlushError is what http.ResponseController calls.
func (k *keeper) FlushError() error {
	k.merge(http.StatusOK)
	return http.NewResponseController(k.ResponseWriter).Flush()
}

// Push implements http.Pusher.
func (k *keeper) Push(target string, opts *http.PushOptions) error {
	if pusher, ok := k.ResponseWriter.(http.Pusher); ok {
		return pusher.Push(target, opts)
	}
	return http.ErrNotSupported
}

// CloseNotify implements the deprecated http.CloseNotifier, without which the streams of gin panic.
func (k *keeper) CloseNotify() <-chan bool {
	if notifier, ok := k.ResponseWriter.(interface{ CloseNotify() <-chan bool }); ok {
		return notifier.CloseNotify()
	}
	return nil
}

// Unwrap is for http.ResponseController.
func (k *keeper) Unwrap() http.ResponseWriter { return k.ResponseWriter }

// hijackableKeeper is a keeper that implements http.Hijacker.
type hijackableKeeper struct{ *keeper }

// Hijack implements http.Hijacker.
func (k hijackableKeeper) Hijack() (net.Conn, *bufio.ReadWriter, error) {
	k.sent = true
	return http.NewResponseController(k.ResponseWriter).Hijack()
}
