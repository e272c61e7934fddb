package httpapi

import (
	"errors"
	"io"
	"net/http"
	"os"
	"time"

	"github.com/murmurate/murmurate/internal/httpsyntax"
)

// transferIdle replaces the server's timeouts, which bound a whole request. A backup or a list
// may take any time as long as each read and write takes less than this.
const transferIdle = time.Minute

// transfer wraps the body and response of a long request, and extends the deadlines on each
// read and write. If the ResponseWriter does not support deadlines, the server's timeouts
// apply.
type transfer struct {
	w    http.ResponseWriter
	body io.Reader
	// contentType is sent with the first write.
	contentType string
	started     bool
	// stalled is set if the body has paused for too long.
	stalled bool
}

func (t *transfer) Read(b []byte) (int, error) {
	control := http.NewResponseController(t.w)
	now := time.Now()
	_ = control.SetReadDeadline(now.Add(transferIdle))
	// The first read may write 100 Continue. In HTTP/2 this deadline resets the stream, so it
	// must leave time to answer a stalled read.
	_ = control.SetWriteDeadline(now.Add(2 * transferIdle))
	defer t.setDeadlines(time.Time{})
	n, err := t.body.Read(b)
	t.stalled = t.stalled || errors.Is(err, os.ErrDeadlineExceeded)
	return n, err
}

func (t *transfer) Write(b []byte) (int, error) {
	if !t.started {
		t.started = true
		t.w.Header().Set("Content-Type", t.contentType)
		t.w.Header()["Cache-Control"] = httpsyntax.NoStore
	}
	t.extendWriteDeadline()
	n, err := t.w.Write(b)
	_ = http.NewResponseController(t.w).Flush() // the next write reports a broken connection
	return n, err
}

func (t *transfer) setDeadlines(at time.Time) {
	control := http.NewResponseController(t.w)
	_ = control.SetReadDeadline(at)
	_ = control.SetWriteDeadline(at)
}

func (t *transfer) extendWriteDeadline() {
	_ = http.NewResponseController(t.w).SetWriteDeadline(time.Now().Add(transferIdle))
}
