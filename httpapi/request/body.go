package request

import (
	"errors"
	"fmt"
	"io"
	"net/http"

	"github.com/murmurate/murmurate/internal/httpsyntax"
)

const defaultBodyLimit = 32 << 20

// requestBody is what has been read of a request's body, for body:FIELD.
type requestBody struct {
	data    []byte
	err     error                           // why data is not the whole body in plain form; clients see it
	partial bool                            // reading began and did not reach the end
	fields  map[string]httpsyntax.BodyField // those looked up so far
}

var (
	errBodyEncoded  = errors.New("the body is compressed; send it without Content-Encoding")
	errBodyCutOff   = errors.New("the body did not arrive whole, or is larger than the server accepts")
	errBodyConsumed = errors.New("the application has read the body before the rate limit middleware could")
)

func bodyTooLarge(limit int64) error {
	if limit%(1<<20) == 0 {
		return fmt.Errorf("the body is larger than %d MiB", limit>>20)
	}
	return fmt.Errorf("the body is larger than %d bytes", limit)
}

// peekBody reads the body of r, up to limit bytes and one more, and replaces r.Body
// by a reader of the same content. It reads nothing if the header shows that the
// body is too large or encoded. The caller must release the result's data to budget.
func peekBody(r *http.Request, limit int64, budget *bodyBudget) *requestBody {
	switch {
	case r.ContentLength > limit:
		return &requestBody{err: bodyTooLarge(limit)}
	case httpsyntax.BodyEncoded(r.Header):
		return &requestBody{err: errBodyEncoded}
	case r.Body == nil || r.Body == http.NoBody:
		return &requestBody{}
	}
	// ContentLength is no bound, because an earlier handler may have replaced the body.
	data, err := budget.read(r.Body, int(limit)+1)
	replay := &replayedBody{head: data, err: err, rest: r.Body}
	r.Body = replay
	ended := err == io.EOF //nolint:errorlint // a reader ends with io.EOF itself
	b := &requestBody{data: data, partial: !ended}
	switch {
	case errors.Is(err, ErrBodyBudget):
		b.err = err
		replay.err = nil // the rest of the body is intact
	case int64(len(data)) > limit:
		b.err = bodyTooLarge(limit)
	case !ended:
		b.err = errBodyCutOff
	case len(data) == 0 && r.ContentLength != 0 && len(r.PostForm) == 0:
		b.err = errBodyConsumed
	}
	return b
}

// field returns the named field of b, the body of r.
func (b *requestBody) field(r *http.Request, name string) httpsyntax.BodyField {
	if b.err != nil {
		return httpsyntax.BodyField{BodyDoubt: httpsyntax.BodyDoubt{Cause: b.err.Error(), Unreadable: true}}
	}
	field, known := b.fields[name]
	if !known {
		if b.fields == nil {
			b.fields = make(map[string]httpsyntax.BodyField, 1)
		}
		field = httpsyntax.ReadBodyField(r, b.data, name)
		b.fields[name] = field
	}
	return field
}

// replayedBody returns head, and then err or, if that is nil, the rest of the body.
type replayedBody struct {
	head []byte
	err  error
	rest io.ReadCloser
}

func (b *replayedBody) Read(p []byte) (int, error) {
	switch {
	case len(b.head) > 0:
		n := copy(p, b.head)
		b.head = b.head[n:]
		return n, nil
	case b.err != nil:
		return 0, b.err
	}
	return b.rest.Read(p)
}

func (b *replayedBody) Close() error { return b.rest.Close() }
