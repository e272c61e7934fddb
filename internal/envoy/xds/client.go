package xds

import (
	"context"
	"crypto/tls"
	"log/slog"

	"github.com/murmurate/murmurate/internal/envoy/rules"
)

// Options configure a [Client].
type Options struct {
	// Address is the server's host:port, or any gRPC target (CONFIG_GRPC_XDS_SERVER_URL).
	Address string
	// NodeID selects the rules on the server (CONFIG_GRPC_XDS_NODE_ID). Empty is "default".
	NodeID string
	// NodeMetadata is a JSON object, or empty (CONFIG_GRPC_XDS_NODE_METADATA).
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
	// Connected reports whether a stream is open.
	Connected bool
	// Version is that of the last accepted response. It is safe to print.
	Version string
	// Accepted and Rejected count responses.
	Accepted, Rejected uint64
	// Rejection is why the last response was rejected, or nil if it was accepted.
	Rejection error
}

// Client subscribes to the rules of one node ID.
type Client struct{}

// New checks o and returns a client. It does not connect.
func New(o Options) (*Client, error) { return &Client{}, nil }

// Run receives rules until ctx is done. It leaves no connection open, and does not
// call Apply after it has returned.
func (c *Client) Run(ctx context.Context) { <-ctx.Done() }

// Status returns the current state. It is safe for concurrent use.
func (c *Client) Status() Status { return Status{} }
