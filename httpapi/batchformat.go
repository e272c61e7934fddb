package httpapi

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"sync"

	"github.com/murmurate/murmurate/httpapi/internal/jsonreader"
	"github.com/murmurate/murmurate/httpapi/response"
	"github.com/murmurate/murmurate/internal/httpsyntax"
)

// batchFormat describes the body of a JSON batch: an object with one array of items. The response
// has a result for each item, which is an error if that item is invalid.
type batchFormat struct {
	field    string // the name of the array, and of its items in messages
	maxItems int
	example  string // a whole body
}

// read returns the body of a batch. Pass its error to response.ProblemOf.
func (f *batchFormat) read(buf *buffers, w http.ResponseWriter, r *http.Request) ([]byte, error) {
	body, err := buf.read(w, r)
	if errors.Is(err, errBodySize) {
		err = response.NewProblem(errBodySize.Status, errBodySize.Detail+"; send fewer "+f.field+" at once")
	}
	return body, err
}

// decode moves r to each item of body, and calls readItem. If that fails, it continues with the
// next item. It returns only errors in the batch itself. The caller provides r, because an argument
// of readItem would escape to the heap.
func (f *batchFormat) decode(r *jsonreader.Reader, body []byte, readItem func() error) (err error) {
	*r, err = jsonreader.New(body, f.example)
	if err != nil {
		return err
	}
	empty := true
	err = r.Object([]string{f.field}, func(name string) error {
		return r.Array(name, func(i int) error {
			if i == f.maxItems {
				return response.Invalid(name, fmt.Sprintf("must hold at most %d %s; send the others in another batch", f.maxItems, name))
			}
			empty = false
			start := r.Offset()
			if readItem() != nil { // r's position is undefined after an error
				r.SkipValueAt(start)
			}
			return nil
		})
	})
	if err == nil && empty {
		err = response.Invalid(f.field, fmt.Sprintf("must hold 1 to %d %s", f.maxItems, f.field))
	}
	return err
}

// appendError appends {"error":...} with the problem that item i would get as a single call.
func (f *batchFormat) appendError(b []byte, i int, err error) []byte {
	err = response.PrefixField(fmt.Sprintf("%s[%d]", f.field, i), err)
	encoded, _ := json.Marshal(response.ProblemOf(err)) // strings cannot fail
	b = append(b, `{"error":`...)
	b = append(b, encoded...)
	return append(b, '}')
}

// batchResponses pools the response buffers of batches. It is separate from bufferPool: many
// batches may be waiting for other nodes but few are being encoded, so these buffers stay in
// the CPU cache.
var batchResponses = sync.Pool{New: func() any { return new([]byte) }}

// writeResults responds to a batch of n items. It calls appendResult for each, in order.
// extra holds more JSON fields of the response, and may be nil.
func writeResults(w http.ResponseWriter, n int, extra []byte, appendResult func(b []byte, i int) []byte) {
	pooled := batchResponses.Get().(*[]byte)
	b := (*pooled)[:0]
	b = append(b, `{"results":[`...)
	for i := range n {
		if i > 0 {
			b = append(b, ',')
		}
		b = appendResult(b, i)
	}
	b = append(b, "]}"...)
	b = addFields(b, extra)
	b = append(b, '\n')
	writeEncoded(w, b)
	if cap(b) <= maxPooledResults {
		*pooled = b
		batchResponses.Put(pooled)
	}
}

// maxPooledResults has room for the answers to a full batch of admissions.
const maxPooledResults = 256 << 10

// writeEncoded answers 200 with a JSON body.
func writeEncoded(w http.ResponseWriter, body []byte) {
	h := w.Header()
	h["Content-Type"] = httpsyntax.JSONType
	h["Cache-Control"] = httpsyntax.NoStore
	httpsyntax.SetHeader(h, "Content-Length", strconv.Itoa(len(body)))
	_, _ = w.Write(body) // fails only if the client has gone
}
