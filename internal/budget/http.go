package budget

import (
	"bytes"
	"context"
	"errors"
	"io"
	"math/bits"
	"net/http"
	"runtime"
	"sync"
	"time"
)

const (
	// streamBytes is the memory of an HTTP/2 stream without its headers and body.
	streamBytes = 16 << 10
	// headerBytes is the memory of a parsed header without its text.
	headerBytes = 128
	// maxBodyBytes is the most that a handler keeps of a body.
	maxBodyBytes = 1 << 20
	// ProgressBytes is how much of a long transfer counts as progress. A client cannot keep its
	// hold fresh by sending or reading less at a time.
	ProgressBytes = 64 << 10
)

// Buffered marks an http.ResponseWriter of a server that has received the whole request, and whose
// Write never waits for the client.
type Buffered interface{ BuffersResponse() }

type socketKey struct{}

// WithSocket returns the context for a connection that closing socket ends. [Budget.Handler] needs
// it to evict an HTTP/2 stream whose client does not read.
func WithSocket(ctx context.Context, socket io.Closer) context.Context {
	return context.WithValue(ctx, socketKey{}, socket)
}

// SkipBody lets a refusal be sent without first reading a large body, by ending the connection.
func SkipBody(w http.ResponseWriter, r *http.Request) {
	if r.ProtoMajor == 1 && !isSmall(r) {
		w.Header().Set("Connection", "close")
	}
}

func isSmall(r *http.Request) bool { return r.ContentLength >= 0 && r.ContentLength <= Small }

// Handler counts the bodies that next reads, so a request that next refuses unread takes nothing.
// A read fails with [ErrFull] if there is no room. next must keep at most 1 MiB of a body, and
// read it to its end before it decodes it, except at uploadPath.
func (b *Budget) Handler(next http.Handler, uploadPath string) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		bulk := (r.ContentLength < 0 || r.ContentLength > smallBatch) && IsBulk(r)
		manyBatches := false
		if bulk {
			manyBatches = b.bulkBatches.Add(1) > freeBulk
			defer b.bulkBatches.Add(-1)
		}
		if r.ProtoMajor == 1 && isSmall(r) && !manyBatches {
			next.ServeHTTP(w, r)
			return
		}
		x := b.newExchange(w, r)
		x.upload = r.URL.Path == uploadPath
		x.hold.bulk = bulk
		defer x.end()
		if x.multiplexed {
			x.overhead = streamBytes + headSize(r)
			x.hold.Grow(x.overhead)
		}
		next.ServeHTTP(x, &x.request)
		x.send()
	})
}

func headSize(r *http.Request) int {
	size := 2 * len(r.RequestURI)
	for name, values := range r.Header {
		for _, value := range values {
			size += headerBytes + len(name) + len(value)
		}
	}
	return size
}

// exchange is the body and the ResponseWriter of a request that is counted.
type exchange struct {
	http.ResponseWriter
	request             http.Request
	ctx                 context.Context
	body                io.ReadCloser
	upload, multiplexed bool

	hold     Hold
	overhead int           // the part of the hold that is for an HTTP/2 stream
	read     int           // bytes of the body
	counted  int           // the part of the hold that is for them
	err      error         // ends the body
	waited   time.Duration // for the memory from Work
	// deferred is set while the hold has the memory from Work. The response then collects in
	// response, so that a client that does not read cannot keep that memory.
	deferred bool
	response []byte

	mu             sync.Mutex
	writing, ended bool
}

// newExchange returns an exchange whose hold is empty and running.
func (b *Budget) newExchange(w http.ResponseWriter, r *http.Request) *exchange {
	x := &exchange{ResponseWriter: w, request: *r, body: r.Body}
	x.request.Body = x // in a copy, because net/http inspects the original
	x.ctx = r.Context()
	x.multiplexed = r.ProtoMajor > 1
	x.hold.pool = &b.transfers
	x.hold.interrupt = x.interrupt
	x.hold.state = running
	return x
}

func (x *exchange) Read(p []byte) (n int, err error) {
	if x.err != nil {
		return 0, x.err
	}
	if x.hold.Await() {
		n, x.err = x.body.Read(p)
	}
	if !x.count(n) || (x.err != nil && !x.endBody()) {
		x.err = ErrFull
		SkipBody(x, &x.request)
	}
	return n, x.err
}

// count adds n bytes of the body, which the handler keeps in a buffer that doubles. It takes the
// memory for the announced length at once, so that bodies do not wait for each other half read.
func (x *exchange) count(n int) bool {
	before := x.read
	x.read += n
	if x.upload && before/ProgressBytes != x.read/ProgressBytes {
		x.hold.Progress()
	}
	expected := max(x.read, int(min(x.request.ContentLength, maxBodyBytes)))
	more := min(1<<bits.Len(uint(expected+bytes.MinRead)), 2*maxBodyBytes) - x.counted
	if x.read <= Small || more <= 0 {
		return x.hold.Await()
	}
	x.counted += more
	if _, arrived := x.ResponseWriter.(Buffered); arrived {
		return x.hold.Grow(more) // its server has waited for room already
	}
	return x.hold.Take(x.ctx, more)
}

// endBody reports whether the handler may go on after the last read.
func (x *exchange) endBody() bool {
	needsWork := x.read > Small || (x.hold.bulk && x.read > smallBatch)
	if x.upload || !needsWork || !errors.Is(x.err, io.EOF) {
		return x.hold.Run()
	}
	_, buffered := x.ResponseWriter.(Buffered)
	x.deferred = !buffered

	size := x.read
	var patience time.Duration
	if x.hold.bulk {
		size = x.hold.pool.budget.work.bulkSize(size)
		patience = maxWait
	} else if timeout, stated := StatedTimeout(&x.request); stated {
		patience = max(timeout/2, time.Millisecond)
	}
	began := time.Now()
	granted := x.hold.workWithin(x.ctx, size, patience)
	x.waited = time.Since(began)
	return granted
}

// Waited implements [DelayedBody].
func (x *exchange) Waited() time.Duration { return x.waited }

func (x *exchange) Close() error { return x.body.Close() }

func (x *exchange) Write(p []byte) (int, error) {
	if x.deferred {
		x.response = append(x.response, p...)
		return len(p), nil
	}
	if x.multiplexed { // an HTTP/1 server counts its own writes
		defer x.awaitReader(len(p))()
	}
	return x.ResponseWriter.Write(p)
}

// FlushError is for http.ResponseController.
func (x *exchange) FlushError() error {
	x.sendDeferred() // a handler that flushes is past decoding, and its response may have no end
	defer x.awaitReader(0)()
	return http.NewResponseController(x.ResponseWriter).Flush()
}

// Unwrap is for http.ResponseController.
func (x *exchange) Unwrap() http.ResponseWriter { return x.ResponseWriter }

// awaitReader counts a write of n bytes until done is called.
func (x *exchange) awaitReader(n int) (done func()) {
	x.mu.Lock()
	x.writing = true
	x.mu.Unlock()
	x.hold.Grow(n)
	x.hold.Await()
	return func() {
		x.hold.Grow(-n)
		x.hold.Run()
	}
}

// send completes the response after the handler has returned.
func (x *exchange) send() {
	if errors.Is(x.err, ErrFull) && x.ctx.Err() != nil {
		panic(http.ErrAbortHandler) // the connection is closed, but net/http would keep its memory for 500 ms
	}
	x.sendDeferred()
	// net/http sends the end of a response after the hold is released, and waits for the client
	// if need be. Flushing here costs a frame, so it is done only when streams may be piling up.
	if x.multiplexed && int64(runtime.NumGoroutine())*streamBytes > x.hold.pool.limit/2 {
		_ = x.FlushError()
	}
}

// sendDeferred gives up the memory from Work, if x has it, and sends the response that has collected.
func (x *exchange) sendDeferred() {
	if !x.deferred {
		return
	}
	x.deferred = false
	x.hold.Release()
	done := x.awaitReader(x.overhead + cap(x.response))
	_, _ = x.ResponseWriter.Write(x.response) // fails only if the client has gone
	x.response = nil
	done()
	x.hold.Grow(x.overhead)
}

func (x *exchange) end() {
	x.mu.Lock()
	x.ended = true
	x.mu.Unlock()
	x.hold.Release()
}

func (x *exchange) interrupt() {
	if socket, ok := x.ctx.Value(socketKey{}).(io.Closer); ok && x.multiplexed {
		_ = socket.Close()
		return
	}
	x.mu.Lock()
	defer x.mu.Unlock()
	if x.ended { // the ResponseWriter must not be used any more
		return
	}
	control := http.NewResponseController(x.ResponseWriter)
	longAgo := time.Unix(1, 0)
	_ = control.SetReadDeadline(longAgo)
	if x.writing {
		_ = control.SetWriteDeadline(longAgo)
	}
}
