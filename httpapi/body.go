package httpapi

import (
	"bytes"
	"errors"
	"fmt"
	"net/http"
	"os"
	"sync"

	"github.com/murmurate/murmurate/internal/serve/budget"
	"github.com/murmurate/murmurate/internal/web/wire"
	"github.com/murmurate/murmurate/policy"
)

const (
	// maxBody bounds the body of a request.
	maxBody = 1 << 20
	// maxPooled bounds the memory that a request leaves behind for the next.
	// A batch of 1,000 needs more, which is then garbage.
	maxPooled = 64 << 10
	// maxPooledItems is the same for the checks of a batch.
	maxPooledItems = 256
)

// exchange is the memory of one request and its answer.
type exchange struct {
	request bytes.Buffer
	answer  []byte
	// items are those of a batch, and checks those of them that are decided.
	items    []batchItem
	checks   []policy.Request
	outcomes []policy.Outcome // of the checks
	replies  []wire.Reply     // to the calls of a client's batch
}

var exchanges = sync.Pool{New: func() any { return new(exchange) }}

func newExchange() *exchange { return exchanges.Get().(*exchange) }

// release gives x back. Nothing may point into its buffers any more.
func (x *exchange) release() {
	if x.request.Cap() > maxPooled || cap(x.answer) > maxPooled || cap(x.items) > maxPooledItems {
		return
	}
	x.request.Reset()
	clear(x.items)
	clear(x.checks)
	clear(x.replies)
	x.answer, x.items, x.checks, x.replies = x.answer[:0], x.items[:0], x.checks[:0], x.replies[:0]
	exchanges.Put(x)
}

// read returns the whole body in UTF-8. Its error is for problemOf.
func (x *exchange) read(w http.ResponseWriter, r *http.Request) ([]byte, error) {
	if r.ContentLength > maxBody { // answered before a client that expects 100 (Continue) sends it
		return nil, errBodySize
	}
	_, err := x.request.ReadFrom(http.MaxBytesReader(w, r.Body, maxBody))
	if _, large := errors.AsType[*http.MaxBytesError](err); large {
		return nil, errBodySize
	}
	if errors.Is(err, budget.ErrFull) {
		return nil, err
	}
	if errors.Is(err, os.ErrDeadlineExceeded) {
		return nil, newProblem(http.StatusBadRequest, "the body did not arrive in time: send it without pauses")
	}
	if err != nil {
		return nil, newProblem(http.StatusBadRequest, "the body ended early or is malformed: "+err.Error())
	}
	body, err := toUTF8(x.request.Bytes())
	if compressed(r.Header, body) {
		w.Header().Set("Accept-Encoding", "identity") // RFC 9110, section 12.5.3
		return nil, errCompressed
	}
	return body, err
}

// decodeBody reads the body of r by decode. If that fails it has answered, and
// ok is false.
func decodeBody[T any](x *exchange, w http.ResponseWriter, r *http.Request, decode func([]byte) (T, error)) (v T, ok bool) {
	body, err := x.read(w, r)
	if err == nil {
		v, err = decode(body)
	}
	if err != nil {
		writeProblem(w, problemOf(err))
	}
	return v, err == nil
}

var errBodySize = newProblem(http.StatusRequestEntityTooLarge, fmt.Sprintf("the body must be at most %d bytes", maxBody))
