package request

import (
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/iotest"
)

// watchedBody counts what is read from it, and fails if it is read after its error.
type watchedBody struct {
	io.Reader
	read          int
	ended, closed bool
}

func (b *watchedBody) Read(p []byte) (int, error) {
	if b.ended {
		return 0, errors.New("read after the end")
	}
	n, err := b.Reader.Read(p)
	b.read += n
	b.ended = err != nil
	return n, err
}

func (b *watchedBody) Close() error {
	b.closed = true
	return nil
}

func TestHandlerReadsTheSameBody(t *testing.T) {
	t.Parallel()
	const unknown = -1
	sized := func(size int) string { return "user=ana&pad=" + strings.Repeat("x", size-len("user=ana&pad=")) }
	for _, tt := range []struct {
		why, body     string
		length, limit int64
		encoding      string
		err           error
		want          string
		read          int // before the handler
		closes        bool
	}{
		{why: "small", body: sized(20), length: 20, want: "ana", read: 20},
		{why: "at the bound", body: sized(32 << 20), length: unknown, want: "ana", read: 32 << 20},
		{why: "declared too large", body: sized(32<<20 + 1), length: 32<<20 + 1},
		{why: "found too large", body: sized(1 << 20), length: unknown, limit: 64 << 10, read: 64<<10 + 1, closes: true},
		{why: "one byte too large", body: sized(21), length: unknown, limit: 20, read: 21},
		{why: "another bound", body: sized(1 << 20), length: 1 << 20, limit: 1 << 20, want: "ana", read: 1 << 20},
		{why: "compressed", body: sized(20), length: 20, encoding: "gzip"},
		{why: "not compressed", body: sized(20), length: 20, encoding: "Identity", want: "ana", read: 20},
		{why: "cut off", body: sized(20), length: 30, err: io.ErrUnexpectedEOF, read: 20, closes: true},
		{why: "an error just beyond the bound", body: sized(21), length: unknown, limit: 20, err: iotest.ErrTimeout, read: 21, closes: true},
	} {
		var source io.Reader = strings.NewReader(tt.body)
		if tt.err != nil {
			source = io.MultiReader(source, iotest.ErrReader(tt.err))
		}
		body := &watchedBody{Reader: iotest.DataErrReader(source)}
		r := httptest.NewRequest(http.MethodPost, "/?other=1", body)
		r.ContentLength = tt.length
		r.Header.Set("Content-Encoding", tt.encoding)
		a := &Attributes{Request: r, BodyLimit: int32(tt.limit)}
		for range 2 {
			if got := strings.Join(a.BodyField("user"), "|"); got != tt.want || body.read != tt.read {
				t.Errorf("%s: got %q after %d bytes, want %q after %d", tt.why, got, body.read, tt.want, tt.read)
			}
		}
		if other := a.BodyField("other"); (other == nil) != (tt.want == "") {
			t.Errorf("%s: the field in the query is %q", tt.why, other)
		}
		w := httptest.NewRecorder()
		if fault := a.AfterReading(w); fault != "" || (w.Header().Get("Connection") == "close") != tt.closes {
			t.Errorf("%s: %q, header %v", tt.why, fault, w.Header())
		}
		got, err := io.ReadAll(r.Body)
		if string(got) != tt.body || !errors.Is(err, tt.err) || r.Body.Close() != nil || !body.closed {
			t.Errorf("%s: the handler read %d bytes of %d, with %v; closed: %v", tt.why, len(got), len(tt.body), err, body.closed)
		}
	}
}
