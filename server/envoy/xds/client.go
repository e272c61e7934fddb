package xds

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"strings"
	"sync"
	"time"

	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/keepalive"
	"google.golang.org/grpc/resolver"
	"google.golang.org/protobuf/types/known/structpb"

	"github.com/murmurate/murmurate/internal/base/logsample"
	"github.com/murmurate/murmurate/server/envoy/rules"
)

// Options configure a [Client].
type Options struct {
	// Address is the server's host:port, or any gRPC target (CONFIG_GRPC_XDS_SERVER_URL).
	Address string
	// NodeID selects the rules on the server (CONFIG_GRPC_XDS_NODE_ID). Empty is "default".
	NodeID string
	// NodeMetadata is "key=value,key=value", or empty (CONFIG_GRPC_XDS_NODE_METADATA).
	NodeMetadata string
	// Headers are sent when a stream opens (CONFIG_GRPC_XDS_CLIENT_ADDITIONAL_HEADERS).
	Headers map[string]string
	// TLS is called for each connection, so that it can return renewed certificates.
	// Its ServerName is the name that the server's certificate must have
	// (CONFIG_GRPC_XDS_SERVER_TLS_SAN); empty is the host of Address. Nil is plain text.
	TLS func() *tls.Config
	// Rules says how the resources of a response are combined.
	Rules rules.Options
	// Apply receives each accepted set before it is acknowledged. Required.
	Apply func(*rules.Set)
	// Log is required.
	Log *slog.Logger
}

// Status is the state of a [Client].
type Status struct {
	// Connected reports whether a stream is open. The server may not have answered yet.
	Connected bool
	// Version is that of the last accepted response. It is safe to print.
	Version string
	// Accepted and Rejected count responses. One that is sent again is rejected only once.
	Accepted, Rejected uint64
	// Rejection is why the last response was rejected, or nil if it was accepted.
	Rejection error
}

const (
	// The pause between connections doubles from minPause to maxPause.
	minPause = 250 * time.Millisecond
	maxPause = 10 * time.Second
	// maxResponse is the size of the largest response.
	maxResponse = 64 << 20
	// pingInterval finds a server that has vanished. By default a gRPC server closes
	// connections that ping more often.
	pingInterval = 5 * time.Minute
)

// Client subscribes to the rules of one node ID.
type Client struct {
	options Options
	node    *corev3.Node
	// sleep is replaced in tests.
	sleep func(context.Context, time.Duration)
	// Only Run uses these.
	sampler  logsample.Sampler[string]
	warnings []rules.Problem // logged last

	mu     sync.Mutex
	status Status
}

// New checks o and returns a client. It does not connect.
func New(o Options) (*Client, error) {
	if o.Address == "" {
		return nil, errors.New("the xDS server has no address: give its host:port")
	}
	if scheme, _, ok := strings.Cut(o.Address, "://"); ok && resolver.Get(scheme) == nil {
		return nil, fmt.Errorf("invalid xDS server address %q: give host:port without a scheme", o.Address)
	}
	metadata, err := parseMetadata(o.NodeMetadata)
	if err != nil {
		return nil, err
	}
	c := &Client{options: o, sleep: sleep, node: &corev3.Node{Id: cmp.Or(o.NodeID, "default"), Metadata: metadata, UserAgentName: "murmurate"}}
	conn, err := c.newConn()
	if err != nil {
		return nil, fmt.Errorf("invalid xDS server address %q: %w", o.Address, err)
	}
	return c, conn.Close()
}

func parseMetadata(text string) (*structpb.Struct, error) {
	fields := make(map[string]any)
	for entry := range strings.SplitSeq(text, ",") {
		if key, value, ok := strings.Cut(entry, "="); ok {
			fields[key] = value
		} else if entry != "" {
			return nil, fmt.Errorf("invalid xDS node metadata %q: write key=value,key=value", entry)
		}
	}
	return structpb.NewStruct(fields)
}

// newConn returns a connection that dials when it is first used.
func (c *Client) newConn() (*grpc.ClientConn, error) {
	security := insecure.NewCredentials()
	if c.options.TLS != nil {
		security = credentials.NewTLS(c.options.TLS())
	}
	return grpc.NewClient(c.options.Address,
		grpc.WithTransportCredentials(security),
		grpc.WithDisableServiceConfig(),
		grpc.WithKeepaliveParams(keepalive.ClientParameters{Time: pingInterval}),
		grpc.WithDefaultCallOptions(grpc.MaxCallRecvMsgSize(maxResponse)))
}

// Run receives rules until ctx is done. It leaves no connection open, and does not
// call Apply after it has returned.
func (c *Client) Run(ctx context.Context) {
	pause := minPause
	for ctx.Err() == nil {
		start := time.Now()
		err := c.subscribe(ctx)
		c.update(func(s *Status) { s.Connected = false })
		if ctx.Err() != nil {
			return
		}
		effect := "the current rules stay in effect"
		if c.Status().Accepted == 0 {
			effect = "there are no rules yet, so calls from Envoy fail"
		}
		c.logSampled(ctx, slog.LevelWarn, "no connection to the xDS server: "+effect, "error", err)
		// Only a stream that lasted resets the pause. A server may answer and hang up each time.
		if time.Since(start) > maxPause {
			pause = minPause
		}
		c.sleep(ctx, pause/2+rand.N(pause/2)) //nolint:gosec // jitter
		pause = min(2*pause, maxPause)
	}
}

// Status returns the current state. It is safe for concurrent use.
func (c *Client) Status() Status {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.status
}

func (c *Client) update(change func(*Status)) {
	c.mu.Lock()
	defer c.mu.Unlock()
	change(&c.status)
}

func (c *Client) logSampled(ctx context.Context, level slog.Level, message string, args ...any) {
	if skipped, due := c.sampler.Due(message, time.Now()); due {
		c.options.Log.Log(ctx, level, message, append(args, "server", c.options.Address, "skipped", skipped)...)
	}
}

func sleep(ctx context.Context, d time.Duration) {
	select {
	case <-ctx.Done():
	case <-time.After(d):
	}
}
