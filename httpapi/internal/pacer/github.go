package pacer

import (
	"bufio"
	"bytes"
	"compress/gzip"
	"io"
	"net/http"
	"time"
)

// maxPeek and maxPeekTime bound the search for an error message in a response body.
const (
	maxPeek     = 1 << 10
	maxPeekTime = time.Second
)

// secondaryLimitPause returns the wait that GitHub prescribes for a secondary rate limit whose
// response names no time: a minute after attempt 0, and exponentially longer after each retry.
// See https://docs.github.com/rest/using-the-rest-api/rate-limits-for-the-rest-api.
func secondaryLimitPause(attempt int) time.Duration {
	pause := time.Minute
	for range attempt {
		pause = min(2*pause, maxHold)
	}
	return pause
}

// isSecondaryLimit reports whether a response that names no wait comes from one of GitHub's
// secondary rate limits. It may replace the body with one of the same content.
func isSecondaryLimit(response *http.Response) bool {
	tooMany := response.StatusCode == http.StatusTooManyRequests
	forbidden := response.StatusCode == http.StatusForbidden
	if !tooMany && !forbidden {
		return false
	}
	fromGitHub := response.Header.Get("X-GitHub-Request-Id") != ""
	if tooMany && fromGitHub {
		return true
	}

	// Only the message tells such a 403 from a missing permission, which must pause nobody.
	message := peekResponse(response)
	if response.Header.Get("Content-Encoding") == "gzip" { // the caller has set Accept-Encoding itself
		message = gunzipStart(message)
	}
	return bytes.Contains(bytes.ToLower(message), []byte("secondary rate limit"))
}

// gunzipStart decompresses up to maxPeek bytes from the start of a gzip stream.
func gunzipStart(compressed []byte) []byte {
	reader, err := gzip.NewReader(bytes.NewReader(compressed))
	if err != nil {
		return nil
	}
	start, _ := bufio.NewReader(reader).Peek(maxPeek) // the stream may be cut short
	return start
}

// peekResponse returns the start of a response's body, or nil if that does not arrive in time.
// In both cases, the whole body can still be read from the response.
func peekResponse(response *http.Response) []byte {
	if response.Body == nil || response.Body == http.NoBody {
		return nil
	}
	body := &peekedResponseBody{ReadCloser: response.Body, ready: make(chan struct{})}
	response.Body = body
	go func() { // ends at the latest when the body is closed
		defer close(body.ready)
		body.start, body.err = io.ReadAll(io.LimitReader(body.ReadCloser, maxPeek))
	}()
	select {
	case <-body.ready:
		return body.start
	case <-time.After(maxPeekTime):
		return nil
	}
}

// peekedResponseBody is a response body whose start is read in the background.
type peekedResponseBody struct {
	io.ReadCloser
	ready chan struct{} // closed once start and err are set
	start []byte
	err   error
}

func (b *peekedResponseBody) Read(p []byte) (int, error) {
	<-b.ready
	if len(b.start) > 0 {
		n := copy(p, b.start)
		b.start = b.start[n:]
		return n, nil
	}
	if b.err != nil {
		return 0, b.err
	}
	return b.ReadCloser.Read(p)
}
