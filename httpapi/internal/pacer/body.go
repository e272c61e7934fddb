package pacer

import (
	"context"
	"io"
	"net/http"
	"sync"
	"time"

	"github.com/murmurate/murmurate/internal/waiter"
)

// holdSlots keeps the slots of r until its response has been read, closed or abandoned.
func holdSlots(slots *waiter.Slots, r *http.Request, response *http.Response) {
	ctx := r.Context()
	ttl := slots.TTL()
	if ttl == 0 {
		return
	}
	if !hasBody(r, response) {
		slots.Release(ctx)
		return
	}

	release := func() { slots.Release(ctx) }
	body := &slotBody{ReadCloser: response.Body, release: release, ttl: ttl, unread: response.ContentLength}
	body.idle = time.AfterFunc(ttl, release)
	// After 101 Switching Protocols, the body is a connection, which outlives the request's context.
	if connection, ok := response.Body.(io.Writer); ok && response.StatusCode == http.StatusSwitchingProtocols {
		body.unwatch = func() bool { return false }
		response.Body = &slotConnection{slotBody: body, writer: connection}
		return
	}
	body.unwatch = context.AfterFunc(ctx, release)
	response.Body = body
}

// hasBody reports whether anything follows the headers of a response. HTTP/2 does not use http.NoBody.
func hasBody(r *http.Request, response *http.Response) bool {
	switch {
	case response.Body == nil, response.Body == http.NoBody, r.Method == http.MethodHead:
		return false
	case response.StatusCode == http.StatusNoContent, response.StatusCode == http.StatusNotModified:
		return false
	}
	return response.Header.Get("Content-Length") != "0"
}

// slotBody is a response body that releases its request's slots when it ends. It also does so if nobody
// uses it for their TTL, because the lease of a leaked body would otherwise be renewed forever.
type slotBody struct {
	io.ReadCloser
	release func() // may be called more than once
	unwatch func() bool
	ttl     time.Duration
	unread  int64 // 0 or less if the length is unknown

	mu    sync.Mutex
	idle  *time.Timer // runs while there are no users
	users int         // the reads and writes in progress
	ended bool
}

func (b *slotBody) Read(p []byte) (int, error) {
	b.addUsers(1)
	defer b.addUsers(-1)
	n, err := b.ReadCloser.Read(p)
	// A decoder stops at the last byte, and may never see io.EOF.
	readAll := b.unread > 0 && int64(n) >= b.unread
	b.unread -= int64(n)
	if err != nil || readAll {
		b.end()
	}
	return n, err
}

func (b *slotBody) Close() error {
	defer b.end()
	return b.ReadCloser.Close()
}

// addUsers stops the idle timer while the body is in use, so that a slow server does not look like a leak.
func (b *slotBody) addUsers(n int) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.users += n
	if b.users > 0 || b.ended {
		b.idle.Stop()
	} else {
		b.idle.Reset(b.ttl)
	}
}

func (b *slotBody) end() {
	b.mu.Lock()
	b.ended = true
	b.idle.Stop()
	b.mu.Unlock()
	b.unwatch()
	b.release()
}

// slotConnection is a slotBody that can also be written to.
type slotConnection struct {
	*slotBody
	writer io.Writer
}

func (c *slotConnection) Write(p []byte) (int, error) {
	c.addUsers(1)
	defer c.addUsers(-1)
	return c.writer.Write(p)
}
