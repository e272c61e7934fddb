package xds

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"slices"
	"strings"
	"time"

	discoveryv3 "github.com/envoyproxy/go-control-plane/envoy/service/discovery/v3"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
)

// repeatPause delays the rejection of a version that was rejected before. go-control-plane
// answers a rejection with the same response at once, which would keep both sides busy.
const repeatPause = time.Second

// subscribe runs one stream on a new connection, and returns why it ended.
func (c *Client) subscribe(ctx context.Context) error {
	conn, err := c.newConn()
	if err != nil {
		return err
	}
	defer conn.Close() //nolint:errcheck // it fails only if already closed
	ctx, cancel := context.WithCancel(metadata.NewOutgoingContext(ctx, metadata.New(c.options.Headers)))
	defer cancel()
	stream, err := discoveryv3.NewAggregatedDiscoveryServiceClient(conn).StreamAggregatedResources(ctx)
	if err != nil {
		return err
	}
	c.update(func(s *Status) { s.Connected = true })
	c.logSampled(ctx, slog.LevelInfo, "connected to the xDS server", "node_id", c.node.GetId())

	// The first request names no version, even after a reconnect. Envoy Gateway numbers its
	// versions from 1 when it starts, so the same version may stand for other rules.
	request := &discoveryv3.DiscoveryRequest{Node: c.node, TypeUrl: typeURL}
	rejected := "" // the version and error of the last response, if it was rejected
	for {
		// After io.EOF, Recv returns the reason.
		if err := stream.Send(request); err != nil && !errors.Is(err, io.EOF) {
			return err
		}
		response, err := receive(stream)
		if err != nil {
			return err
		}
		request = &discoveryv3.DiscoveryRequest{
			Node: c.node, TypeUrl: typeURL, VersionInfo: request.GetVersionInfo(), ResponseNonce: response.GetNonce(),
		}
		if err = c.accept(ctx, response); err == nil {
			request.VersionInfo = response.GetVersionInfo()
			rejected = ""
			continue
		}
		request.ErrorDetail = status.New(codes.InvalidArgument, err.Error()).Proto()
		if this := response.GetVersionInfo() + "\n" + err.Error(); this == rejected {
			c.sleep(ctx, repeatPause)
		} else {
			rejected = this
			c.reject(ctx, response, err)
		}
	}
}

// receive skips responses of other types, which would otherwise read as having no rules.
func receive(stream discoveryv3.AggregatedDiscoveryService_StreamAggregatedResourcesClient) (*discoveryv3.DiscoveryResponse, error) {
	for {
		response, err := stream.Recv()
		if err != nil || response.GetTypeUrl() == typeURL {
			return response, err
		}
	}
}

// accept applies the rules of a response, unless they have an error.
func (c *Client) accept(ctx context.Context, response *discoveryv3.DiscoveryResponse) error {
	set, err := compile(response.GetResources(), c.options.Rules)
	if err != nil {
		return err
	}
	c.options.Apply(set)
	c.update(func(s *Status) {
		s.Accepted++
		s.Version = version(response)
		s.Rejection = nil
	})
	c.logSampled(ctx, slog.LevelInfo, "xDS rules applied", "version", version(response), "domains", len(set.Domains()), "rules", set.Len())
	if !slices.Equal(set.Warnings(), c.warnings) {
		c.warnings = set.Warnings()
		for _, w := range c.warnings {
			c.options.Log.Warn("xDS rule warning", "warning", w.String())
		}
	}
	return nil
}

func (c *Client) reject(ctx context.Context, response *discoveryv3.DiscoveryResponse, err error) {
	c.update(func(s *Status) {
		s.Rejected++
		s.Rejection = err
	})
	c.logSampled(ctx, slog.LevelError, "xDS rules rejected: the current ones stay in effect", "version", version(response), "error", err)
}

// version returns the version of a response, shortened and escaped.
func version(response *discoveryv3.DiscoveryResponse) string {
	return strings.Trim(fmt.Sprintf("%.100q", response.GetVersionInfo()), `"`)
}
