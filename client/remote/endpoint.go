package remote

import (
	"cmp"
	"context"
	"net"
	"net/http"
	"net/netip"
	"strings"
	"time"

	"github.com/murmurate/murmurate/internal/overload"
)

const (
	// idleTimeout is shorter than that of nodes (120 s) and common proxies (60 s). A request
	// that meets a connection just as the server closes it cannot be repeated.
	idleTimeout = 50 * time.Second
	// maxIdle is high enough that callers never close a connection only to open another.
	maxIdle = 1 << 14
)

// endpoint is one address of a server, with its own connections.
type endpoint struct {
	server *server
	ip     netip.Addr // zero: the URL's host is dialled
	name   string     // for the log
	// base is the server's URL without a final slash, and redacted is that URL without its password.
	base, redacted string
	client         *http.Client
	direct         *directConns // nil: all requests go through client

	// Guarded by the pool's mu.
	health    health
	refuses   bool // the latest attempt found nothing listening
	hungSince time.Time
	inFlight  int
	picked    uint64        // the pool's turn when it was last picked
	backoff   time.Duration // before the next probe
	probing   bool
	removed   bool // its address is no longer in DNS
}

func (p *Pool) newEndpoint(s *server, ip netip.Addr) *endpoint {
	e := &endpoint{server: s, ip: ip, name: s.url.Host, base: strings.TrimSuffix(s.url.String(), "/"), redacted: s.url.Redacted()}
	if ip.IsValid() {
		e.name += " (" + ip.String() + ")"
	}
	// HTTP/2 would keep using a connection that has hung, and does not show whether the bytes
	// of one request were written.
	var protocols http.Protocols
	protocols.SetHTTP1(true)
	config := p.options.TLS.Clone()
	if config != nil {
		config.NextProtos = nil
	}
	dial := p.dialer(e)
	e.client = &http.Client{Transport: &http.Transport{
		Proxy:               http.ProxyFromEnvironment,
		Protocols:           &protocols,
		TLSClientConfig:     config,
		TLSHandshakeTimeout: p.options.Timeout + overload.MaxSlack, // callers leave earlier; this ends what they leave behind
		IdleConnTimeout:     idleTimeout,
		MaxIdleConnsPerHost: maxIdle,
		DisableCompression:  true,
		DialContext:         dial,
	}}
	if hasDirectConns && !s.isProxied() {
		e.direct = p.newDirectConns(s.url, config, dial)
	}
	return e
}

// dialFunc opens a connection.
type dialFunc = func(ctx context.Context, network, address string) (net.Conn, error)

// dialer returns the function that opens the connections of e. Each is a *countingConn.
func (p *Pool) dialer(e *endpoint) dialFunc {
	dial := p.options.Dial
	if dial == nil {
		dial = new(net.Dialer).DialContext
	}
	return func(ctx context.Context, network, address string) (net.Conn, error) {
		// A redirect can lead to another host.
		if host, port, _ := net.SplitHostPort(address); e.ip.IsValid() && host == e.server.url.Hostname() {
			address = net.JoinHostPort(e.ip.String(), port)
		}
		ctx, cancel := p.withTimeout(ctx, p.options.Timeout)
		defer cancel()
		conn, err := dial(ctx, network, address)
		if err != nil {
			return nil, cmp.Or(context.Cause(ctx), err)
		}
		return &countingConn{Conn: conn}, nil
	}
}

// closeIdle closes the idle connections of e, and those that become idle later.
func (e *endpoint) closeIdle() {
	e.client.CloseIdleConnections()
	if e.direct != nil {
		e.direct.close()
	}
}

// better reports whether e is a better choice than other. Equally busy endpoints take turns.
func (e *endpoint) better(other *endpoint) bool {
	return cmp.Or(cmp.Compare(e.health, other.health), cmp.Compare(e.inFlight, other.inFlight), cmp.Compare(e.picked, other.picked)) < 0
}
