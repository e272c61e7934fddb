package httpapi_test

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"

	"github.com/murmurate/murmurate/httpapi"
)

// The budget belongs to the process, so this test does not run in parallel.
func TestLongBodiesShareAMemoryBudget(t *testing.T) { //nolint:paralleltest // see above
	h := httpapi.Middleware(alone(t, pricedBy("body:model")), byKey, estimating(0))(ok)
	long := `{"model":"large","prompt":"` + strings.Repeat("x", 2<<20) + `"}`
	wantStatus := func(when, body string, status int) {
		t.Helper()
		w := postLines(h, "/", body)
		if w.Code != status || (w.Header().Get("Retry-After") == "1") != (status == http.StatusServiceUnavailable) {
			t.Errorf("%s: status %d, want %d; %v", when, w.Code, status, w.Header())
		}
	}
	var uploads []*io.PipeWriter
	var serving sync.WaitGroup
	for range 8 {
		body, upload := io.Pipe()
		r := httptest.NewRequest(http.MethodPost, "/", body)
		r.ContentLength = 32 << 20
		serving.Go(func() { h.ServeHTTP(httptest.NewRecorder(), r) })
		upload.Write([]byte("{"))
		uploads = append(uploads, upload)
	}
	wantStatus("lengths are only declared", long, http.StatusOK)

	most := make([]byte, 31<<20)
	for _, upload := range uploads {
		upload.Write(most)
	}
	wantStatus("the budget is used up", long, http.StatusServiceUnavailable)
	wantStatus("a short body meanwhile", `{"model":"large"}`, http.StatusOK)

	for _, upload := range uploads {
		upload.CloseWithError(io.ErrUnexpectedEOF)
	}
	serving.Wait()
	wantStatus("the uploads have ended", long, http.StatusOK)
}
