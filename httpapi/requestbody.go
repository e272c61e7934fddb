package httpapi

import (
	"io"
	"net/http"

	"github.com/murmurate/murmurate/internal/web/httpsyntax"
)

// requestBody is what has been read of a request's body, for body:FIELD.
type requestBody struct {
	data    []byte
	usable  bool                // data is the whole body, and not encoded
	partial bool                // reading began and did not reach the end
	fields  map[string][]string // those looked up so far
}

// peekBody reads the body of r, up to limit bytes and one more, and replaces r.Body
// by a reader of the same content. It reads nothing if the header shows that the
// body is too large or encoded.
func peekBody(r *http.Request, limit int64) *requestBody {
	switch {
	case r.ContentLength > limit || httpsyntax.BodyEncoded(r.Header):
		return &requestBody{}
	case r.Body == nil || r.Body == http.NoBody:
		return &requestBody{usable: true}
	}
	source := &errorRecorder{Reader: r.Body}
	data, _ := io.ReadAll(io.LimitReader(source, limit+1))
	r.Body = &replayedBody{head: data, err: source.err, rest: r.Body}
	ended := source.err == io.EOF //nolint:errorlint // a reader ends with io.EOF itself
	return &requestBody{data: data, usable: ended && int64(len(data)) <= limit, partial: !ended}
}

// field returns the values of the named field in b, the body of r.
func (b *requestBody) field(r *http.Request, name string) []string {
	values, known := b.fields[name]
	if !known && b.usable {
		if b.fields == nil {
			b.fields = make(map[string][]string, 1)
		}
		values = httpsyntax.BodyValues(r, b.data, name)
		b.fields[name] = values
	}
	return values
}

// errorRecorder remembers the last error of a reader, including io.EOF.
type errorRecorder struct {
	io.Reader
	err error
}

func (e *errorRecorder) Read(p []byte) (n int, err error) {
	n, e.err = e.Reader.Read(p)
	return n, e.err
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
