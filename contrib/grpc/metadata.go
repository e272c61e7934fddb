package murmurategrpc

import (
	"context"
	"maps"
	"strconv"
	"strings"
	"sync"

	"google.golang.org/grpc/metadata"
)

// metadata returns the headers that httpapi.Middleware has set, without those that only
// concern HTTP or that gRPC sets itself.
func (c *call) metadata() metadata.MD {
	md := make(metadata.MD, len(c.header))
	for name, values := range c.header {
		name = strings.ToLower(name)
		switch name {
		case "cache-control", "content-length", "content-type", "grpc-message", "grpc-status":
		default:
			md[name] = values
		}
	}
	if delay, ok := retryDelay(c.header); ok { // the wait for clients with a retry policy
		md.Set("grpc-retry-pushback-ms", strconv.FormatInt(delay.Milliseconds(), 10))
	}
	return md
}

type pendingKey struct{}

// pending is response metadata that is held back until it is known whether the call
// sends headers. Chained interceptors share one, so that each name is sent once.
type pending struct {
	mu sync.Mutex
	md metadata.MD
}

// metadataSetter is the part of grpc.ServerStream that unary calls have too.
type metadataSetter interface {
	SetHeader(metadata.MD) error
	SetTrailer(metadata.MD)
}

// withPending returns the pending metadata of a call. The outermost interceptor must finish it.
func withPending(ctx context.Context) (_ context.Context, p *pending, outermost bool) {
	if p, ok := ctx.Value(pendingKey{}).(*pending); ok {
		return ctx, p, false
	}
	p = new(pending)
	return context.WithValue(ctx, pendingKey{}, p), p, true
}

// add replaces the values of the names in md. An inner check reports the outer limits too.
func (p *pending) add(md metadata.MD) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.md == nil {
		p.md = md
	} else {
		maps.Copy(p.md, md)
	}
}

func (p *pending) take() (md metadata.MD) {
	p.mu.Lock()
	defer p.mu.Unlock()
	md = p.md
	p.md = nil
	return md
}

// setHeader moves the metadata to the headers, or to the trailers if those have been sent.
func (p *pending) setHeader(to metadataSetter) {
	if md := p.take(); len(md) > 0 && to.SetHeader(md) != nil {
		to.SetTrailer(md)
	}
}

// finish sets what is left when the call ends with err.
func (p *pending) finish(to metadataSetter, err error) {
	if err == nil {
		p.setHeader(to)
	} else if md := p.take(); len(md) > 0 {
		to.SetTrailer(md)
	}
}
