package remote

import (
	"context"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"time"
)

const (
	// A name is resolved again after resolveEvery, or after resolveGap if an address failed.
	resolveEvery = 10 * time.Second
	resolveGap   = time.Second
	// resolveTimeout leaves time for a resolver's own retry.
	resolveTimeout = 15 * time.Second
)

// server is one of a pool's URLs.
type server struct {
	url    *url.URL
	failed chan struct{} // holds a value when one of its endpoints has failed
}

// resolvable reports whether the host is a name that the pool dials itself, without a proxy.
func (s *server) resolvable() bool {
	_, notIP := netip.ParseAddr(s.url.Hostname())
	return notIP != nil && !s.isProxied()
}

// isProxied reports whether the environment names a proxy for s. An invalid one counts, so that net/http reports it.
func (s *server) isProxied() bool {
	proxy, err := http.ProxyFromEnvironment(&http.Request{URL: s.url})
	return proxy != nil || err != nil
}

// follow keeps one endpoint for each address of s. A failed lookup changes nothing.
func (p *Pool) follow(s *server) {
	for {
		ctx, cancel := context.WithTimeout(p.ctx, resolveTimeout)
		ips, err := p.options.Lookup(ctx, s.url.Hostname())
		cancel()
		if err == nil && len(ips) > 0 {
			p.setAddresses(s, ips)
		}
		select {
		case <-time.After(resolveGap):
		case <-p.ctx.Done():
			return
		}
		select {
		case <-time.After(resolveEvery - resolveGap):
		case <-s.failed:
		case <-p.ctx.Done():
			return
		}
	}
}

func (p *Pool) setAddresses(s *server, ips []netip.Addr) {
	for i, ip := range ips {
		ips[i] = ip.Unmap()
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.endpoints = slices.DeleteFunc(p.endpoints, func(e *endpoint) bool {
		e.removed = e.server == s && !slices.Contains(ips, e.ip)
		if e.removed {
			e.closeIdle()
		}
		return e.removed
	})
	for _, ip := range ips {
		if !slices.ContainsFunc(p.endpoints, func(e *endpoint) bool { return e.server == s && e.ip == ip }) {
			p.endpoints = append(p.endpoints, p.newEndpoint(s, ip))
		}
	}
}
