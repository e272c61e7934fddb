package main

import (
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/go-chi/httprate"

	"github.com/murmurate/murmurate/httpapi"
	"github.com/murmurate/murmurate/server"
)

// The middleware that is measured, and the suffixes of its figures.
const (
	middlewareByHeader  = "Middleware, key from a header"
	middlewareByAddress = "Middleware, key from the address"
	httprateByHeader    = "go-chi/httprate, key from a header"
	httprateByAddress   = "go-chi/httprate, key from the address"
	middlewareRatio     = "Middleware time / go-chi/httprate"

	allocations = ": allocations"
	nanos       = ": ns"
)

// middleware calls each middleware around an empty handler, without a network. The node is
// that of package server, which has metrics and top keys.
func (l *lab) middleware() error {
	at, err := l.addresses(1, 2)
	if err != nil {
		return err
	}
	file, err := l.writeFile("embedded.yaml", fmt.Sprintf("cluster: {gossip: %q, peer: %q}\n%s", at[0], at[1], checkConfig))
	if err != nil {
		return err
	}
	limits, err := server.Start(l.ctx, server.Options{File: file, NoListen: true, Logger: slog.New(slog.DiscardHandler)})
	if err != nil {
		return err
	}
	l.cleanups = append(l.cleanups, func() { _ = limits.Close() }) // it stores nothing

	requests := make([]*http.Request, 2000)
	for i := range requests {
		requests[i] = httptest.NewRequestWithContext(l.ctx, http.MethodGet, "/search", nil)
		requests[i].Header.Set("X-Api-Key", string(appendKey(nil, int64(i))))
		requests[i].RemoteAddr = fmt.Sprintf("10.0.%d.%d:4711", i/256, i%256)
	}
	served := 0
	app := http.HandlerFunc(func(http.ResponseWriter, *http.Request) { served++ })
	handlers := map[string]http.Handler{
		middlewareByHeader:  httpapi.Middleware(limits.Node(), httpapi.ByHeader("X-Api-Key"), limits.MiddlewareOptions()...)(app),
		middlewareByAddress: limits.Middleware()(app),
		httprateByHeader: httprate.LimitBy(limitCount, limitPeriod, func(r *http.Request) (string, error) {
			return r.Header.Get("X-Api-Key"), nil
		})(app),
		httprateByAddress: httprate.LimitBy(limitCount, limitPeriod, func(r *http.Request) (string, error) {
			host, _, err := net.SplitHostPort(r.RemoteAddr)
			return host, err
		})(app),
	}
	w := headerWriter{}
	for round := range l.rounds {
		for name, handler := range handlers {
			sent := 0
			serve := func() {
				clear(w)
				handler.ServeHTTP(w, requests[sent%len(requests)])
				sent++
			}
			served = 0
			l.figures.add(name+allocations, testing.AllocsPerRun(len(requests), serve))
			l.figures.add(name+nanos, nanosPer(5*len(requests), func() {
				for range 5 * len(requests) {
					serve()
				}
			}))
			if served != sent {
				return fmt.Errorf("%s: %d of %d requests were admitted", name, served, sent)
			}
		}
		both := func(a, b string) float64 { return l.figures[a+nanos][round] + l.figures[b+nanos][round] }
		l.figures.add(middlewareRatio, both(middlewareByHeader, middlewareByAddress)/both(httprateByHeader, httprateByAddress))
	}
	return nil
}

// headerWriter is a ResponseWriter that keeps only the headers.
type headerWriter http.Header

func (w headerWriter) Header() http.Header       { return http.Header(w) }
func (headerWriter) Write(b []byte) (int, error) { return len(b), nil }
func (headerWriter) WriteHeader(int)             {}
