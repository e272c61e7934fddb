package budget

import (
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/murmurate/murmurate/httpapi/wire"
	"github.com/murmurate/murmurate/internal/overload"
)

func TestBulkBatchesWaitUndecodedAndLast(t *testing.T) {
	bubble(t, func(t *testing.T, b *Budget) {
		var decoded atomic.Int64
		// post returns how long the handler is told that it has waited. The handler takes 200 ms.
		post := func(size int, timeout string) (waited time.Duration, err error) {
			r := httptest.NewRequest(http.MethodPost, "/v1/check/batch", strings.NewReader(strings.Repeat(" ", size)))
			r.Header.Set(wire.TimeoutHeader, timeout)
			b.Handler(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
				if _, err = io.ReadAll(r.Body); err == nil {
					decoded.Add(1)
					waited = overload.UrgencyOf(CallerContext(r)).AlreadyWaited
					time.Sleep(200 * time.Millisecond)
				}
			}), "").ServeHTTP(httptest.NewRecorder(), r)
			return waited, err
		}

		const batches = 500
		var callers sync.WaitGroup
		for range batches {
			callers.Go(func() { _, _ = post(Small, "") })
		}
		synctest.Wait()
		if n := decoded.Load(); n == 0 || n*Small*expansion > b.work.limit {
			t.Errorf("%d batches are decoded at once", n)
		}

		if _, err := post(64<<10, "100"); !errors.Is(err, ErrFull) {
			t.Errorf("a caller that cannot wait: %v", err)
		}
		if waited, err := post(64<<10, "1000"); err != nil || waited != 150*time.Millisecond {
			t.Errorf("a caller that should have waited 150 ms: %v, %v", waited, err)
		}
		callers.Wait()
		if n := decoded.Load(); n != batches+1 {
			t.Errorf("%d requests were served, want %d", n, batches+1)
		}
	})
}
