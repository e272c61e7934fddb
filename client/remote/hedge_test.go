package remote

import (
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/url"
	"sync/atomic"
	"testing"
	"time"
)

// The first server answers only after the second has been asked, and the second never does.
func TestSlowAttemptGoesOnBesideTheNext(t *testing.T) {
	t.Parallel()
	var requests atomic.Int32
	hedged := make(chan struct{})
	handler := http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		if requests.Add(1) == 1 {
			<-hedged
			return
		}
		close(hedged)
		<-r.Context().Done()
	})
	o := Options{Timeout: 2 * time.Second, Logger: slog.New(slog.DiscardHandler)}
	for range 2 {
		server := httptest.NewServer(handler)
		defer server.Close()
		o.URLs = append(o.URLs, &url.URL{Scheme: "http", Host: server.Listener.Addr().String()})
	}
	request := &Request{Method: http.MethodGet, Target: "/", Idempotent: true, Accept: func(*Response) (bool, error) { return false, nil }}
	o.Probe = func() *Request { return request }
	pool := New(o)
	defer pool.Close()
	if response, err := pool.Do(t.Context(), request); err != nil || !response.Resent {
		t.Errorf("%+v, %v; want the first server's response, marked as resent", response, err)
	}
}
