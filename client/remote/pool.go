package remote

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"log/slog"
	"net"
	"net/netip"
	"net/url"
	"slices"
	"sync"
	"time"

	"github.com/murmurate/murmurate/internal/overload"
)

// Options configures a Pool. All fields but TLS and Meter are required.
type Options struct {
	// URLs are the base URLs of the servers.
	URLs []*url.URL
	// TLS configures https URLs.
	TLS *tls.Config
	// Timeout bounds one call of Do, over all its attempts. A process that is short of CPU gets more.
	Timeout time.Duration
	// Meter measures the scheduling delay when a timeout ends.
	Meter Meter
	// Probe returns the request that tests an endpoint.
	Probe func() *Request
	// Lookup resolves a host name.
	Lookup func(ctx context.Context, host string) ([]netip.Addr, error)
	// Dial opens a connection. Nil: a net.Dialer does.
	Dial func(ctx context.Context, network, address string) (net.Conn, error)
	// Logger is told when an endpoint fails and when it recovers.
	Logger *slog.Logger
}

// Meter is the part of a [overload.Meter] that a Pool uses.
type Meter interface {
	Probe(late time.Duration) overload.Load
}

// Pool sends requests to a set of servers. It is safe for concurrent use.
type Pool struct {
	options    Options
	ctx        context.Context // ends the background work
	stop       context.CancelFunc
	background sync.WaitGroup

	mu        sync.Mutex
	endpoints []*endpoint
	turn      uint64        // counts picks
	recovered chan struct{} // closed and replaced when an endpoint is no longer hung
}

// New returns a pool, which the caller must close. It does not connect.
func New(o Options) *Pool {
	if o.Meter == nil {
		o.Meter = new(overload.Meter)
	}
	p := &Pool{options: o, recovered: make(chan struct{})}
	p.ctx, p.stop = context.WithCancel(context.Background())
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, u := range o.URLs {
		s := &server{url: u, failed: make(chan struct{}, 1)}
		p.endpoints = append(p.endpoints, p.newEndpoint(s, netip.Addr{}))
		if s.resolvable() {
			p.background.Go(func() { p.follow(s) })
		}
	}
	return p
}

// Close ends the background work and closes idle connections.
func (p *Pool) Close() {
	p.mu.Lock()
	p.stop()
	p.mu.Unlock()
	p.background.Wait()
	for _, e := range p.endpoints {
		e.closeIdle()
	}
}

// Error is the error of a request that got no acceptable response.
type Error struct {
	// Uncertain is set if a server may have executed the request.
	Uncertain bool
	// Response is the last response that was not accepted, if there was one. One that denies access takes precedence.
	Response *Response
	// Err is the cause of the last failure.
	Err error
}

func (e *Error) Error() string { return e.Err.Error() }

// Unwrap returns the cause.
func (e *Error) Unwrap() error { return e.Err }

// Do sends r until an endpoint gives a response that r accepts. The error is an [*Error].
func (p *Pool) Do(ctx context.Context, r *Request) (*Response, error) {
	return p.do(ctx, r, time.Now(), p.reserve(nil))
}

// do is Do for a request that has begun already. first, which may be nil, is its first attempt.
func (p *Pool) do(ctx context.Context, r *Request, began time.Time, first *reservation) (*Response, error) {
	deadline := began.Add(max(p.options.Timeout, r.Timeout))
	ctx, cancel := p.withTimeout(ctx, time.Until(deadline))
	defer cancel()
	for next := first; ; next = p.reserve(nil) {
		response, failure := p.tryAt(ctx, deadline, r, nil, next)
		if response != nil {
			return response, nil
		}
		if failure.Err == nil { // every endpoint is hung
			failure.Err = p.awaitRecovery(ctx)
		}
		if failure.Err != nil {
			return nil, new(failure)
		}
	}
}

// DoElsewhere is like Do, but leaves out the endpoints that have sent the given responses, and does not wait for
// hung ones. ctx must have a deadline. Without a response, uncertain says whether a server may have executed r.
func (p *Pool) DoElsewhere(ctx context.Context, r *Request, answered []*Response) (_ *Response, uncertain bool) {
	tried := make([]*endpoint, len(answered))
	for i, response := range answered {
		tried[i] = response.from
	}
	deadline, _ := ctx.Deadline()
	response, failure := p.try(ctx, deadline, r, tried)
	return response, failure.Uncertain
}

// try sends r to the best endpoint that was not tried, and then to others as far as that is safe.
// It returns neither a response nor a cause if there is no such endpoint.
func (p *Pool) try(ctx context.Context, deadline time.Time, r *Request, tried []*endpoint) (*Response, Error) {
	return p.tryAt(ctx, deadline, r, tried, p.reserve(tried))
}

// tryAt is try with an endpoint that has been reserved already. at may be nil.
func (p *Pool) tryAt(ctx context.Context, deadline time.Time, r *Request, tried []*endpoint, at *reservation) (*Response, Error) {
	if at == nil {
		return nil, Error{}
	}
	e, spares := at.endpoint, at.spares
	// An endpoint gets half of the time if one other could follow, and a third if there are more.
	parts := 1 + min(spares, 2) // leave time for two more attempts at most
	patience := max(time.Until(deadline), 0) / time.Duration(parts)
	var (
		result   attempt
		response *Response
		later    Error
		hedged   bool
	)
	if r.Idempotent && spares > 0 {
		// The endpoint may only be waiting for a slow owner, so its attempt goes on beside the next.
		both, cancel := context.WithCancelCause(ctx)
		defer cancel(nil)
		done := make(chan struct{})
		timer := p.afterTimeout(patience, parts, func() {
			defer close(done)
			response, later = p.try(both, deadline, r, append(slices.Clip(tried), e))
			if response != nil {
				cancel(errTimeout)
			}
		})
		result = e.send(both, r, &at.progress)
		p.finish(ctx, e, &result)
		hedged = !timer.stop()
		if hedged {
			if result.err == nil {
				cancel(nil)
			}
			<-done
		}
	} else {
		result = p.sendUnlessSlowToConnect(ctx, at, r, patience, parts)
		p.finish(ctx, e, &result)
	}
	if result.err == nil {
		result.response.Resent = hedged
		return result.response, Error{}
	}
	if !hedged && (r.Idempotent || !result.uncertain) && ctx.Err() == nil {
		response, later = p.try(ctx, deadline, r, append(slices.Clip(tried), e))
	}
	if response != nil {
		response.Resent = response.Resent || result.uncertain
		return response, Error{}
	}
	if result.response.DeniesAccess() {
		later.Response = result.response // or an address that is down would hide a wrong token
	}
	return nil, Error{
		Uncertain: result.uncertain || later.Uncertain,
		Response:  cmp.Or(later.Response, result.response),
		Err:       cmp.Or(later.Err, result.err),
	}
}

// sendUnlessSlowToConnect makes one attempt. If it is one of several parts, patience bounds its time to connect.
func (p *Pool) sendUnlessSlowToConnect(ctx context.Context, at *reservation, r *Request, patience time.Duration, parts int) attempt {
	if parts == 1 {
		return at.endpoint.send(ctx, r, &at.progress)
	}

	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	connecting := p.afterTimeout(patience, parts, func() {
		if at.progress.conn.Load() == nil {
			cancel(errTimeout)
		}
	})
	defer connecting.stop()
	return at.endpoint.send(ctx, r, &at.progress)
}

// reservation is an endpoint that has been chosen for one attempt. [Pool.finish] releases it.
type reservation struct {
	endpoint *endpoint
	// spares counts the other endpoints that are likely to answer.
	spares   int
	progress writeTracker
}

// reserve returns the best endpoint that is not hung and was not tried, or nil.
func (p *Pool) reserve(tried []*endpoint) *reservation {
	p.mu.Lock()
	defer p.mu.Unlock()
	var best *endpoint
	spares := 0
	for _, e := range p.endpoints {
		if e.health == hung || slices.Contains(tried, e) {
			continue
		}
		if e.health < failing {
			spares++
		}
		if best == nil || e.better(best) {
			best = e
		}
	}
	if best == nil {
		return nil
	}
	p.turn++
	best.inFlight++
	best.picked = p.turn
	return &reservation{endpoint: best, spares: max(spares-1, 0)}
}

// finish releases an endpoint and records how it did.
func (p *Pool) finish(ctx context.Context, e *endpoint, result *attempt) {
	p.mu.Lock()
	defer p.mu.Unlock()
	e.inFlight--
	if ctx.Err() != nil && !errors.Is(context.Cause(ctx), errTimeout) {
		return // the caller left, which says nothing about the endpoint
	}
	p.setHealthLocked(e, result)
	if e.health == healthy {
		e.backoff = 0
	}
}

// awaitRecovery is called when every endpoint is hung. It gives the first probe of an endpoint
// a tenth of the timeout, so that one slow response does not fail the calls after it. It
// returns nil if an endpoint can be used again.
func (p *Pool) awaitRecovery(ctx context.Context) error {
	p.mu.Lock()
	latest := slices.MaxFunc(p.endpoints, func(a, b *endpoint) int { return a.hungSince.Compare(b.hungSince) })
	usable := slices.ContainsFunc(p.endpoints, func(e *endpoint) bool { return e.health != hung })
	grace := time.Until(latest.hungSince.Add(p.options.Timeout / 10))
	recovered := p.recovered
	p.mu.Unlock()
	if usable {
		return nil
	}
	if grace > 0 {
		ctx, cancel := p.withTimeout(ctx, grace)
		defer cancel()
		select {
		case <-recovered:
			return nil
		case <-ctx.Done():
		}
	}
	return errAllHung
}

// errAllHung is the cause of a request that was not sent, because no endpoint would answer it in time.
var errAllHung = errors.New("not sent: every address has timed out and none has recovered yet")
