package main

import (
	"io"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"
	"time"
)

const admittedByOwner = `{"allowed":true,"source":"owner","shadow":false,"denied_by":[]}`

func generatorFor(t *testing.T, server *httptest.Server, conns int) *generator {
	l := new(lab)
	t.Cleanup(server.Close)
	t.Cleanup(l.stopAll)
	config := server.Client().Transport.(*http.Transport).TLSClientConfig
	if server.TLS == nil {
		config = nil
	} else {
		config.ServerName = "example.com"
	}
	g, err := l.newGenerator(single, []string{server.Listener.Addr().String()}, config, conns)
	if err != nil {
		t.Fatal(err)
	}
	return g
}

func TestGeneratorCountsWhatTheServerAnswered(t *testing.T) {
	for _, start := range []func(http.Handler) *httptest.Server{httptest.NewServer, httptest.NewTLSServer} {
		var served atomic.Int64
		g := generatorFor(t, start(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if body, _ := io.ReadAll(r.Body); string(body) == `{"policy":"default","key":"user:7"}` {
				served.Add(1)
			}
			io.WriteString(w, admittedByOwner)
		})), 4)
		g.nextKey = func() int64 { return 7 }
		got, err := g.run(schedule{length: time.Minute, requests: 50})
		if err != nil || got != (tally{admitted: 50}) || served.Load() != 50 {
			t.Errorf("counted %+v of %d: %v", got, served.Load(), err)
		}
	}
}

func TestStallDelaysTheArrivalsBehindIt(t *testing.T) {
	const stall, gap, requests = 50 * time.Millisecond, time.Millisecond, 10
	var stalled atomic.Bool
	g := generatorFor(t, httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		if !stalled.Swap(true) {
			time.Sleep(stall)
		}
		io.WriteString(w, admittedByOwner)
	})), 1)
	var times []time.Duration
	_, err := g.run(schedule{length: time.Minute, requests: requests, rate: 1 / gap.Seconds(), observe: func(d time.Duration) { times = append(times, d) }})
	if err != nil || len(times) != requests {
		t.Fatalf("%d answers: %v", len(times), err)
	}
	for i, took := range times {
		if least := stall - time.Duration(i)*gap; took < least {
			t.Errorf("request %d took %v, want at least %v", i, took, least)
		}
	}
}
