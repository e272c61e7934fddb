package server

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/murmurate/murmurate/httpapi"
	"github.com/murmurate/murmurate/internal/access"
	"github.com/murmurate/murmurate/internal/budget"
	"github.com/murmurate/murmurate/internal/overload"
	"github.com/murmurate/murmurate/internal/resources"
	"github.com/murmurate/murmurate/observe"
	"github.com/murmurate/murmurate/server/httploop"
)

// front runs the servers of all listeners, and stops them together. The zero value is not
// usable; see newFront.
type front struct {
	listeners []*listener
	shutdowns []func(context.Context) error
	// connLimit is the cap for HTTP, and for each service. With separate caps, the clients
	// of a service cannot lock out health probes.
	connLimit int
	conns     *budget.ConnLimiter // of HTTP
	budget    *budget.Budget      // of HTTP and the services
	tokens    atomic.Pointer[access.Table]
	// queue is nil until the node has started.
	queue   atomic.Pointer[overload.Queue]
	running sync.WaitGroup
	failed  chan error // delivers the first listener that broke
	log     *slog.Logger
}

// newFront divides the file descriptors for clients among HTTP and that many services.
func newFront(log *slog.Logger, services int) *front {
	limit := max(resources.DescriptorLimit().HTTPConnections()/(1+services), 1)
	return &front{
		connLimit: limit, conns: budget.NewConnLimiter(limit, log), budget: budget.New(int64(resources.NodeMemory()), log),
		failed: make(chan error, 1), log: log,
	}
}

// serve answers on l with h until shutdown, over TLS if config is not nil.
func (f *front) serve(l *listener, h http.Handler, config *tls.Config) {
	standard := httpapi.NewServer(nil, f.log)
	standard.Handler = h // as it is, because fastserve can keep HTTP/1.0 connections open safely
	server := httploop.New(l, httploop.Options{
		HTTP: standard, TLS: config, Limiter: f.conns, Budget: f.budget, Hot: isHot, Admit: f.hasToken, Pace: f.pace,
	})
	f.run(l, server.Serve, func(ctx context.Context) error {
		if err := server.Shutdown(ctx); err != nil {
			return errors.Join(err, server.Close())
		}
		return nil
	})
}

// pace implements httploop.Options.Pace.
func (f *front) pace(ctx context.Context) {
	if q := f.queue.Load(); q != nil {
		q.Pace(ctx)
	}
}

// isHot reports whether a request for path may take the fast path. These are the routes that
// are called for each request of an application.
func isHot(path string, bodyPending bool) bool {
	switch path {
	case "/v1/check", "/v1/admit", "/v1/admit/batch", "/v1/pause", "/v1/check/batch", "/v1/acquire", "/v1/renew", "/v1/release", "/v1/settle", "/v1/peek":
		return true
	}
	// A gateway gets its answer without waiting for the body.
	return !bodyPending && (path == "/gateway" || strings.HasPrefix(path, "/gateway/"))
}

// bounded counts the request bodies that h reads towards the memory budget.
func (f *front) bounded(h http.Handler) http.Handler { return f.budget.Handler(h, "/v1/restore") }

// samples returns the metrics of the memory budget.
func (f *front) samples() (samples []observe.Sample) {
	for _, u := range f.budget.Usage() {
		samples = append(samples, observe.Sample{
			Name: "murmurate_client_memory_bytes", Help: "Estimated memory that clients hold, by part of the budget.",
			Label: "part", LabelValue: u.Part, Value: float64(u.Bytes),
		}, observe.Sample{
			Name: "murmurate_client_memory_drops_total", Help: "Connections and requests dropped because a part of the budget was full.",
			Counter: true, Label: "part", LabelValue: u.Part, Value: float64(u.Dropped),
		})
	}
	return samples
}

// run starts serve, which accepts connections on l until stop or until shutdown is called.
func (f *front) run(l *listener, serve func() error, shutdown func(context.Context) error) {
	f.listeners = append(f.listeners, l)
	f.shutdowns = append(f.shutdowns, shutdown)
	f.running.Go(func() {
		if err := serve(); err != nil && !errors.Is(err, http.ErrServerClosed) {
			select {
			case f.failed <- fmt.Errorf("serving on %s: %w", l.Addr(), err):
			default: // one reason to end is enough
			}
		}
	})
}

// stop takes in who is connected already, and closes the listeners. When ctx
// ends it closes them all the same.
func (f *front) stop(ctx context.Context) error {
	var errs []error
	for _, l := range f.listeners {
		errs = append(errs, l.stop())
	}
	defer context.AfterFunc(ctx, func() {
		for _, l := range f.listeners {
			_ = l.Close() // may have ended by itself
		}
	})()
	f.running.Wait()
	return errors.Join(append(errs, ctx.Err())...)
}

// shutdown closes the listeners, lets the requests in flight end, and cuts
// off those that ctx does not wait for.
func (f *front) shutdown(ctx context.Context) error {
	errs := make([]error, len(f.shutdowns))
	var all sync.WaitGroup
	for i, shutdown := range f.shutdowns {
		all.Go(func() { errs[i] = shutdown(ctx) })
	}
	all.Wait()
	f.running.Wait()
	return errors.Join(errs...)
}
