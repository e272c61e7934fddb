package murmurateecho_test

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/murmurate/murmurate"
	"github.com/murmurate/murmurate/client"
	"github.com/murmurate/murmurate/httpapi"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

var byKey = httpapi.ByHeader("X-Api-Key")

func perHour(name string, count int64) policy.Policy {
	return policy.Policy{Name: name, Limits: []limiter.Limit{{Algorithm: limiter.FixedWindow, Count: count, Period: time.Hour, Align: limiter.AlignFirst}}}
}

func oneAtATime() policy.Policy {
	return policy.Policy{Name: "slots", Limits: []limiter.Limit{{Algorithm: limiter.Concurrency, Count: 1, Period: time.Minute}}}
}

// serve returns the URL of a real server for h.
func serve(t *testing.T, h http.Handler) string {
	server := httptest.NewServer(h)
	t.Cleanup(server.Close)
	return server.URL
}

// send has h answer a request such as "GET /path".
func send(h http.Handler, request string) *httptest.ResponseRecorder {
	method, target, _ := strings.Cut(request, " ")
	w := httptest.NewRecorder()
	h.ServeHTTP(w, httptest.NewRequest(method, target, nil))
	return w
}

// wantStatuses sends requests in order. Each is written as "GET /path 200".
func wantStatuses(t *testing.T, h http.Handler, requests ...string) {
	t.Helper()
	for i, line := range requests {
		request := line[:len(line)-4]
		want := line[len(line)-3:]
		if w := send(h, request); fmt.Sprint(w.Code) != want {
			t.Errorf("request %d, %s: status %d, want %s: %s", i, request, w.Code, want, w.Body)
		}
	}
}

func get(t *testing.T, url string) (status int, body string) {
	t.Helper()
	resp, err := http.Get(url)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	data, err := io.ReadAll(resp.Body)
	if err != nil {
		t.Fatal(err)
	}
	return resp.StatusCode, string(data)
}

type outcome struct {
	status int
	bytes  int64
}

// costOfThree charges 3 units afterwards, and reports what it was told.
func costOfThree() (httpapi.Option, <-chan outcome) {
	seen := make(chan outcome, 10)
	return httpapi.WithCostAfter(func(status int, _ http.Header, bytes int64, _ time.Duration) int64 {
		seen <- outcome{status, bytes}
		return 3
	}), seen
}

// remote returns a client that reaches node over its HTTP API.
func remote(t *testing.T, node *murmurate.Node) *client.Client {
	t.Helper()
	api := httptest.NewServer(httpapi.New(httpapi.Options{Node: node}).Handler())
	t.Cleanup(api.Close)
	c, err := client.New(client.Options{Addresses: []string{api.URL}, Timeout: 30 * time.Second})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close(context.Background()) })
	return c
}
