package tracing

import (
	"bytes"
	"compress/gzip"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math/rand/v2"
	"mime"
	"net/http"
	"sync/atomic"
	"time"

	tracepb "go.opentelemetry.io/proto/otlp/trace/v1"
	"google.golang.org/protobuf/proto"

	"github.com/murmurate/murmurate/internal/httpsyntax"
)

const (
	contentType  = "application/x-protobuf"
	firstBackoff = 500 * time.Millisecond
	maxResponse  = 4 << 20 // bytes
)

// client is an otlptrace.Client for OTLP/HTTP with protobuf bodies.
type client struct {
	to        *collector
	transport *http.Transport // not a Client: a redirect would take the headers elsewhere
	log       *slog.Logger
	failing   atomic.Bool
	partials  partialLog

	retrying, running   context.Context
	stopRetrying, abort context.CancelFunc // end retrying and running
}

func newClient(to *collector, log *slog.Logger) *client {
	c := &client{to: to, log: log, transport: &http.Transport{
		Proxy: http.ProxyFromEnvironment, TLSClientConfig: to.tls, TLSHandshakeTimeout: to.timeout, IdleConnTimeout: time.Minute,
	}}
	c.running, c.abort = context.WithCancel(context.Background())
	c.retrying, c.stopRetrying = context.WithCancel(c.running)
	return c
}

func (c *client) Start(context.Context) error { return nil }

func (c *client) Stop(context.Context) error {
	c.transport.CloseIdleConnections()
	return nil
}

// UploadTraces logs the first failure of a series and returns nil. The SDK would print
// every error to standard error, outside the node's log.
func (c *client) UploadTraces(ctx context.Context, spans []*tracepb.ResourceSpans) error {
	select {
	case <-c.running.Done():
		// The SDK goes on emptying its queue after Tracer.Close, and AfterFunc would cancel too late.
		return nil
	default:
	}

	ctx, cancel := context.WithTimeout(ctx, c.to.timeout)
	defer cancel()
	defer context.AfterFunc(c.running, cancel)()
	partial, err := c.upload(ctx, spans)
	c.partials.add(c.log, c.to.url.Host, partial, time.Now())
	switch {
	case c.running.Err() != nil: // Tracer.Close has reported it
	case err != nil && !c.failing.Swap(true):
		c.log.Warn("dropping spans until the collector accepts them", "collector", c.to.url.Host, "error", err)
	case err == nil && partial.rejected == 0 && c.failing.Swap(false):
		c.log.Info("the collector accepts spans again", "collector", c.to.url.Host)
	}
	return nil
}

func (c *client) upload(ctx context.Context, spans []*tracepb.ResourceSpans) (partialSuccess, error) {
	body, err := c.encode(spans)
	if err != nil {
		return partialSuccess{}, err
	}
	for backoff := firstBackoff; ; backoff *= 2 {
		partial, wait, err := c.post(ctx, body)
		if err == nil || wait < 0 || c.retrying.Err() != nil {
			return partial, err
		}
		select {
		case <-time.After(max(wait, backoff+rand.N(backoff))): //nolint:gosec // jitter
		case <-c.retrying.Done(): // one last attempt
		case <-ctx.Done():
			return partial, err
		}
	}
}

// encode uses TracesData, which has the same encoding as ExportTraceServiceRequest. The
// package of the latter imports gRPC.
func (c *client) encode(spans []*tracepb.ResourceSpans) ([]byte, error) {
	body, err := proto.Marshal(&tracepb.TracesData{ResourceSpans: spans})
	if err != nil || !c.to.gzip {
		return body, err
	}
	var compressed bytes.Buffer
	w := gzip.NewWriter(&compressed)
	_, err = w.Write(body)
	err = errors.Join(err, w.Close())
	return compressed.Bytes(), err
}

// post makes one attempt. After an error, wait is the least time before the next one, or
// negative if OTLP forbids a retry.
func (c *client) post(ctx context.Context, body []byte) (partial partialSuccess, wait time.Duration, err error) {
	r, err := http.NewRequestWithContext(ctx, http.MethodPost, c.to.url.String(), bytes.NewReader(body))
	if err != nil {
		return partial, -1, err
	}
	r.Header = c.to.header.Clone()
	r.Header.Set("Content-Type", contentType)
	if c.to.gzip {
		r.Header.Set("Content-Encoding", "gzip")
	}
	if user := c.to.url.User; user != nil {
		password, _ := user.Password()
		r.SetBasicAuth(user.Username(), password)
	}
	resp, err := c.transport.RoundTrip(r)
	if err != nil {
		return partial, 0, err
	}
	defer func() { _ = resp.Body.Close() }()
	answer, _ := io.ReadAll(io.LimitReader(resp.Body, maxResponse+1)) // the status counts even if this fails
	if resp.StatusCode/100 == 2 {
		if len(answer) > maxResponse {
			return partial, -1, fmt.Errorf("the response is larger than %d MiB", maxResponse>>20)
		}
		if kind, _, _ := mime.ParseMediaType(resp.Header.Get("Content-Type")); kind == contentType {
			partial = parsePartialSuccess(answer)
		}
		return partial, 0, nil
	}
	err = fmt.Errorf("HTTP status %d", resp.StatusCode)
	switch resp.StatusCode {
	case http.StatusTooManyRequests, http.StatusBadGateway, http.StatusServiceUnavailable, http.StatusGatewayTimeout:
		wait, _ = httpsyntax.RetryAfter(resp.Header, time.Now()) // 0 if absent
		return partial, wait, err
	}
	return partial, -1, err
}
