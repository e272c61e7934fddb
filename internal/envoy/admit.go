package envoy

import (
	"context"
	"time"

	rls "github.com/envoyproxy/go-control-plane/envoy/service/ratelimit/v3"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	healthpb "google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/status"
	"google.golang.org/grpc/tap"
)

// The limits in docs/envoy.md.
const (
	maxMessageBytes = 256 << 10
	maxHeaderBytes  = 32 << 10
	maxDescriptors  = 512
	maxEntries      = 64
	// maxStreams is per connection, and maxOpenCalls for the server.
	maxStreams   = 512
	maxOpenCalls = 2048
	maxCallTime  = 10 * time.Second
)

var errBusy = status.Errorf(codes.ResourceExhausted, "the node already has %d calls in progress: retry, or add nodes", maxOpenCalls)

// service describes RateLimitService. Unlike the generated description, its handler can refuse a
// call before the message is read into memory.
func (s *Server) service() *grpc.ServiceDesc {
	desc := rls.RateLimitService_ServiceDesc
	desc.Methods = []grpc.MethodDesc{{MethodName: "ShouldRateLimit", Handler: s.handle}}
	return &desc
}

func (s *Server) handle(_ any, ctx context.Context, decode func(any) error, _ grpc.UnaryServerInterceptor) (any, error) { //nolint:revive // gRPC's signature
	if s.request != nil {
		s.request()
	}
	if err := s.authorize(ctx); err != nil {
		return nil, err
	}
	defer s.open.Add(-1)
	if s.open.Add(1) > maxOpenCalls {
		return nil, errBusy
	}
	request := new(rls.RateLimitRequest)
	if err := decode(request); err != nil {
		return nil, err
	}
	return s.shouldRateLimit(ctx, request)
}

// admitStream requires a token for reflection.
func (s *Server) admitStream(service any, stream grpc.ServerStream, info *grpc.StreamServerInfo, next grpc.StreamHandler) error {
	if info.FullMethod != healthpb.Health_Watch_FullMethodName {
		if err := s.authorize(stream.Context()); err != nil {
			return err
		}
	}
	return next(service, stream)
}

// limitDuration ends a call whose message does not arrive, so that stalled clients cannot use up
// maxOpenCalls. Envoy's calls have a shorter deadline of their own.
func limitDuration(ctx context.Context, info *tap.Info) (context.Context, error) {
	if info.FullMethodName != rls.RateLimitService_ShouldRateLimit_FullMethodName {
		return ctx, nil
	}
	if deadline, ok := ctx.Deadline(); !ok || time.Until(deadline) > maxCallTime {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, maxCallTime)
		_ = cancel // gRPC cancels the parent when the call ends
	}
	return ctx, nil
}

// checkRequest refuses a request that is incomplete or too large.
func checkRequest(request *rls.RateLimitRequest) error {
	switch n := len(request.GetDescriptors()); {
	case request.GetDomain() == "":
		return errNoDomain
	case n == 0:
		return errNoDescriptors
	case n > maxDescriptors:
		return status.Errorf(codes.InvalidArgument, "the request has %d descriptors: send at most %d", n, maxDescriptors)
	}
	for i, d := range request.GetDescriptors() {
		if n := len(d.GetEntries()); n > maxEntries {
			return status.Errorf(codes.InvalidArgument, "descriptors[%d] has %d entries: send at most %d", i, n, maxEntries)
		}
	}
	return nil
}
