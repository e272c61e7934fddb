package remote

import (
	"errors"
	"net"
	"slices"
	"time"

	"github.com/murmurate/murmurate/internal/base/socketerr"
)

// health is the state of an endpoint, best first.
type health uint8

const (
	healthy  health = iota
	draining        // it answers, but closes its connections, as a node does while it shuts down
	failing         // it fails quickly, so it is cheap to try when nothing else is left
	hung            // it timed out, and gets only probes
)

// The pause between the probes of an endpoint doubles from minBackoff to maxBackoff.
const (
	minBackoff = 50 * time.Millisecond
	maxBackoff = time.Second
)

func (a *attempt) health() health {
	timeout, isNet := errors.AsType[net.Error](a.err)
	switch {
	case isNet && timeout.Timeout(), socketerr.Is(a.err, socketerr.TimedOut):
		return hung
	case a.err != nil:
		return failing
	case a.closing:
		return draining
	}
	return healthy
}

// setHealthLocked records the result of a request or probe.
func (p *Pool) setHealthLocked(e *endpoint, result *attempt) {
	before := e.health
	e.health = result.health()
	e.refuses = socketerr.Is(result.err, socketerr.Refused)
	switch {
	case before < failing && e.health >= failing:
		p.options.Logger.Warn("rate limiter node failed", "address", e.name, "error", result.err)
	case before >= failing && e.health < failing:
		p.options.Logger.Info("rate limiter node recovered", "address", e.name)
	}
	switch {
	case before != hung && e.health == hung:
		e.hungSince = time.Now()
	case before == hung && e.health != hung:
		close(p.recovered)
		p.recovered = make(chan struct{})
	}
	if e.health == healthy || p.ctx.Err() != nil {
		return
	}
	select {
	case e.server.failed <- struct{}{}:
	default:
	}
	if !e.probing {
		e.probing = true
		p.background.Go(func() { p.probe(e) })
	}
}

// AllRefuse reports whether every endpoint has refused its latest connection, as a busy server never does.
func (p *Pool) AllRefuse() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return !slices.ContainsFunc(p.endpoints, func(e *endpoint) bool { return !e.refuses })
}

// probe tests e until it is healthy or removed. Only a real request resets the backoff, so an
// endpoint that passes probes and fails requests is tried less and less often.
func (p *Pool) probe(e *endpoint) {
	for {
		p.mu.Lock()
		pause := e.backoff
		e.probing = e.health != healthy && !e.removed
		if !e.probing {
			p.mu.Unlock()
			return
		}
		e.backoff = min(max(2*pause, minBackoff), maxBackoff)
		p.mu.Unlock()
		select {
		case <-time.After(pause):
		case <-p.ctx.Done():
			return
		}
		ctx, cancel := p.withTimeout(p.ctx, p.options.Timeout)
		result := e.send(ctx, p.options.Probe(), new(writeTracker))
		cancel()
		if p.ctx.Err() != nil {
			return
		}
		p.mu.Lock()
		p.setHealthLocked(e, &result)
		p.mu.Unlock()
	}
}
