package httpapi

import (
	"bytes"
	"errors"
	"fmt"
	"net/http"
	"os"
	"sync"

	"github.com/murmurate/murmurate/httpapi/response"
	"github.com/murmurate/murmurate/httpapi/wire"
	"github.com/murmurate/murmurate/internal/budget"
	"github.com/murmurate/murmurate/policy"
)

const (
	// maxBody bounds the body of a request.
	maxBody = 1 << 20
	// maxPooled is the largest buffer that is returned to a pool. The buffers of a batch of
	// 1,000 are larger, and are left to the garbage collector.
	maxPooled = 64 << 10
	// maxPooledItems is the longest slice of batch items that is returned to the pool.
	maxPooledItems = 256
)

// buffers is the pooled memory for one request and its response.
type buffers struct {
	request  bytes.Buffer
	response []byte
	recorder recorder // for the answers of /v1/admit

	*batchBuffers // nil until beginBatch
}

// batchBuffers is the memory of a decoded batch. It has its own pool, because it is large, and
// thousands of requests may hold their other buffers while they wait.
type batchBuffers struct {
	// items holds the items of a batch, and checks the valid ones among them.
	items    []batchItem
	checks   []policy.Request
	outcomes []policy.Outcome // one for each check
	replies  []wire.Reply     // one for each call of a client's batch
}

var (
	bufferPool = sync.Pool{New: func() any { return new(buffers) }}
	batchPool  = sync.Pool{New: func() any { return new(batchBuffers) }}
)

func getBuffers() *buffers { return bufferPool.Get().(*buffers) }

// beginBatch gives buf the memory for a batch, once its body has been read.
func (buf *buffers) beginBatch() { buf.batchBuffers = batchPool.Get().(*batchBuffers) }

// release returns buf to the pool. The caller must hold no references into it.
func (buf *buffers) release() {
	if buf.batchBuffers != nil {
		buf.batchBuffers.release()
		buf.batchBuffers = nil
	}
	if buf.request.Cap() > maxPooled || cap(buf.response) > maxPooled {
		return
	}
	buf.request.Reset()
	buf.response = buf.response[:0]
	bufferPool.Put(buf)
}

func (buf *batchBuffers) release() {
	if cap(buf.items) > maxPooledItems {
		return
	}
	clear(buf.items)
	clear(buf.checks)
	clear(buf.replies)
	buf.items = buf.items[:0]
	buf.checks = buf.checks[:0]
	buf.replies = buf.replies[:0]
	batchPool.Put(buf)
}

// read returns the whole body as UTF-8. Pass its error to response.ProblemOf.
func (buf *buffers) read(w http.ResponseWriter, r *http.Request) ([]byte, error) {
	if r.ContentLength > maxBody { // refuse before a client that expects 100 Continue sends the body
		return nil, errBodySize
	}
	_, err := buf.request.ReadFrom(http.MaxBytesReader(w, r.Body, maxBody))
	if _, large := errors.AsType[*http.MaxBytesError](err); large {
		return nil, errBodySize
	}
	if errors.Is(err, budget.ErrFull) {
		return nil, err
	}
	if errors.Is(err, os.ErrDeadlineExceeded) {
		return nil, response.NewProblem(http.StatusBadRequest, "the body did not arrive in time: send it without pauses")
	}
	if err != nil {
		return nil, response.NewProblem(http.StatusBadRequest, "the body ended early or is malformed: "+err.Error())
	}
	body, err := toUTF8(buf.request.Bytes())
	if compressed(r.Header, body) {
		w.Header().Set("Accept-Encoding", "identity") // RFC 9110, section 12.5.3
		return nil, errCompressed
	}
	return body, err
}

// decodeBody reads the body of r and decodes it. On an error it writes the response and
// returns false.
func decodeBody[T any](buf *buffers, w http.ResponseWriter, r *http.Request, decode func([]byte) (T, error)) (v T, ok bool) {
	body, err := buf.read(w, r)
	if err == nil {
		v, err = decode(body)
	}
	if err != nil {
		response.WriteProblem(w, response.ProblemOf(err))
	}
	return v, err == nil
}

var errBodySize = response.NewProblem(http.StatusRequestEntityTooLarge, fmt.Sprintf("the body must be at most %d bytes", maxBody))
