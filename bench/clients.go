package main

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net/http"
	"time"

	"github.com/murmurate/murmurate/client"
	"github.com/murmurate/murmurate/internal/cli/load"
)

const clientCallers = 256

// callers returns the driver of n goroutines that repeat a call, which makes size checks.
func (l *lab) callers(n, size int, call func(context.Context) error) driver {
	return func(length time.Duration) (tally, error) {
		ctx, cancel := context.WithCancel(l.ctx) // a deadline would be sent with every gRPC call
		defer cancel()
		defer time.AfterFunc(length+patience, cancel).Stop()
		got := load.Run(ctx, load.Options{Callers: n, Duration: length}, func(int, int64) error { return call(ctx) })
		return tally{admitted: int(got.Calls) * size}, got.Err
	}
}

// goClient checks with package client, which batches concurrent calls.
func goClient(l *lab, s *system) (driver, error) {
	c, err := client.New(client.Options{Addresses: s.http[:1]})
	if err != nil {
		return nil, err
	}
	l.cleanups = append(l.cleanups, func() { _ = c.Close(l.ctx) }) // no call is in flight
	return l.callers(clientCallers, 1, func(ctx context.Context) error {
		d, err := c.Allow(ctx, "default", string(appendKey(nil, randomKey())))
		if err == nil && !d.Allowed {
			err = fmt.Errorf("not admitted: %+v", d)
		}
		return err
	}), nil
}

// httpClient sends one request for each check, over connections that it keeps open.
func httpClient(l *lab, s *system) (driver, error) {
	transport := &http.Transport{MaxIdleConnsPerHost: clientCallers}
	l.cleanups = append(l.cleanups, transport.CloseIdleConnections)
	return l.callers(clientCallers, 1, func(ctx context.Context) error {
		body, err := post(ctx, transport, s.http[0], single, randomKey)
		if err == nil {
			_, err = single.count(body)
		}
		return err
	}), nil
}

// post sends a request with net/http, and returns the body of the answer.
func post(ctx context.Context, transport *http.Transport, addr string, api *jsonAPI, next func() int64) ([]byte, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://"+addr+api.path, bytes.NewReader(api.appendBody(nil, next)))
	if err != nil {
		return nil, err
	}
	request.Header.Set("Content-Type", "application/json")
	response, err := transport.RoundTrip(request)
	if err != nil {
		return nil, err
	}
	defer func() { _ = response.Body.Close() }() // it was only read
	return io.ReadAll(response.Body)
}
