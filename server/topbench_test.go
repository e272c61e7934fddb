package server

import (
	"bufio"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/murmurate/murmurate/internal/activity/topkeys"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

// BenchmarkTopCost relates the cost of recording to that of an HTTP check. Each round times
// Node.Check with and without recording, the HTTP handler, and a check over loopback. The
// medians of the rounds are reported, which discounts interruptions.
func BenchmarkTopCost(b *testing.B) {
	const round = 200
	ample := limiter.Limit{Algorithm: limiter.TokenBucket, Count: 1_000_000, Period: time.Second}
	scarce := limiter.Limit{Algorithm: limiter.TokenBucket, Count: 1, Period: time.Hour}
	zipf := rand.NewZipf(rand.New(rand.NewPCG(1, 1)), 1.01, 1, 1_000_000)
	fresh := 0
	for _, c := range []struct {
		name  string
		limit limiter.Limit
		key   func() string
	}{
		{"zipf", ample, func() string { return fmt.Sprint("user:", zipf.Uint64()) }},
		{"zipf, mostly denied", scarce, func() string { return fmt.Sprint("user:", zipf.Uint64()) }},
		{"new keys", ample, func() string { fresh++; return fmt.Sprint("user:", fresh) }},
	} {
		b.Run(c.name, func(b *testing.B) {
			s := startBenchServer(b, c.limit)
			overLoopback := benchConnection(b, s)
			check := func(key string) { _, _ = s.node.Check(b.Context(), policy.Request{Policy: "api", Key: key}) }
			handler := func(key string) {
				r, _ := http.NewRequestWithContext(b.Context(), http.MethodPost, "/v1/check", strings.NewReader(benchBody(key)))
				s.handler.ServeHTTP(httptest.NewRecorder(), r)
			}
			keys := make([]string, round)
			timed := func(do func(key string)) float64 {
				for i := range keys {
					keys[i] = c.key()
				}
				began := time.Now()
				for _, key := range keys {
					do(key)
				}
				return float64(time.Since(began)) / round
			}
			// Disabling empties the sketches, so the same work without recording needs its own server.
			off := startBenchServer(b, c.limit)
			off.top.Configure(topkeys.Settings{})
			checkOff := func(key string) { _, _ = off.node.Check(b.Context(), policy.Request{Policy: "api", Key: key}) }

			var recording, handlers, loopbacks []float64
			for b.Loop() {
				loopbacks = append(loopbacks, timed(overLoopback))
				handlers = append(handlers, timed(handler))
				timed(checkOff) // so that both servers hold as many keys
				timed(checkOff)
				timed(check) // and are equally warm
				timed(checkOff)
				recording = append(recording, timed(check)-timed(checkOff))
			}
			b.ReportMetric(0, "ns/op")
			b.ReportMetric(median(recording), "ns/record")
			b.ReportMetric(median(loopbacks), "ns/http-check")
			b.ReportMetric(100*median(recording)/median(loopbacks), "%-of-http-check")
			b.ReportMetric(100*median(recording)/median(handlers), "%-of-handler")
		})
	}
}

func median(values []float64) float64 { return slices.Sorted(slices.Values(values))[len(values)/2] }

func benchBody(key string) string { return `{"policy":"api","key":"` + key + `"}` }

func startBenchServer(b *testing.B, limit limiter.Limit) *Server {
	b.Helper()
	set, err := policy.NewSet(policy.Policy{Name: "api", Limits: []limiter.Limit{limit}})
	if err != nil {
		b.Fatal(err)
	}
	s, err := Start(b.Context(), Options{
		Env: []string{}, LogOutput: io.Discard, Policies: set,
		Settings: map[string]any{"http.listen": anyPort, "cluster.gossip": anyPort, "cluster.peer": anyPort},
	})
	if err != nil {
		b.Fatal(err)
	}
	b.Cleanup(func() { s.Close() })
	return s
}

// benchConnection returns a function that checks a key over one connection. It is a cheaper
// client than http.Client, so the ratio is not flattered.
func benchConnection(b *testing.B, s *Server) func(key string) {
	b.Helper()
	conn, err := new(net.Dialer).DialContext(b.Context(), "tcp", s.http.Addr().String())
	if err != nil {
		b.Fatal(err)
	}
	b.Cleanup(func() { conn.Close() })
	responses := bufio.NewReader(conn)
	return func(key string) {
		body := benchBody(key)
		fmt.Fprintf(conn, "POST /v1/check HTTP/1.1\r\nHost: localhost\r\nContent-Length: %d\r\n\r\n%s", len(body), body)
		for { // the body is one line of JSON
			line, err := responses.ReadSlice('\n')
			if err != nil {
				b.Fatal(err)
			}
			if line[0] == '{' {
				return
			}
		}
	}
}
