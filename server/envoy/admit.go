package envoy

import (
	"context"
	"sync/atomic"
	"time"

	rls "github.com/envoyproxy/go-control-plane/envoy/service/ratelimit/v3"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	healthpb "google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/status"
	"google.golang.org/grpc/tap"

	"github.com/murmurate/murmurate/internal/access"
	"github.com/murmurate/murmurate/internal/budget"
	"github.com/murmurate/murmurate/internal/node/decide"
	"github.com/murmurate/murmurate/internal/overload"
	"github.com/murmurate/murmurate/limiter"
)

// The limits in docs/reference/envoy.md.
const (
	maxMessageBytes = 256 << 10
	maxHeaderBytes  = 32 << 10
	maxDescriptors  = 512
	maxEntries      = 64
	// maxStreams is per connection. maxOpenOthers is for the health checks of all connections,
	// and again for watches and reflection.
	maxStreams    = 512
	maxOpenOthers = 512
	maxCallTime   = 10 * time.Second
)

var errTooManyOthers = status.Errorf(codes.ResourceExhausted, "the node already has %d calls of this kind in progress: retry later", maxOpenOthers)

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
	caller, err := s.authorize(ctx, access.Check)
	if err != nil {
		return nil, err
	}
	m := new(message)
	if err := decode(m); err != nil {
		if status.Code(err) != codes.Canceled {
			s.reportUnreadable(remoteOf(ctx), "", err)
		}
		return nil, err
	}
	// A call counts only once it has arrived, so that stalled ones cannot lock out the others.
	defer s.openCalls.Add(-1)
	if int64(s.openCalls.Add(1))*streamBytes > s.budget.TransferLimit()/2 {
		// If more calls waited, the budget would close their connections, and Envoy would let them all pass.
		ctx = overload.WithCallerTimeout(ctx, 0)
	}
	if len(m.data) > budget.Small {
		hold := s.budget.Hold(nil) // it never awaits the client
		defer hold.Release()
		if !awaitMemory(ctx, hold, len(m.data)) {
			return s.refuseUnread(), nil
		}
	}
	if err := m.decode(); err != nil {
		domain := m.request.GetDomain()
		if !caller.Scope.HasDomain(domain) {
			domain = "" // it must not show in the figures of that domain
		}
		s.reportUnreadable(remoteOf(ctx), domain, err)
		return nil, err
	}
	if err := checkDomain(caller, m.request.GetDomain()); err != nil {
		s.logDenial(remoteOf(ctx), err)
		return nil, err
	}
	return s.shouldRateLimit(ctx, &m.request)
}

// reportUnreadable counts and logs a call that cannot be decoded. Envoy lets its request pass by
// default, so nothing else would show it. err must not quote the call, which may contain keys.
func (s *Server) reportUnreadable(remote, domain string, err error) {
	label := s.rules.Load().domain(domain).label
	s.engine.ReportOutcome(decide.Failed, decide.Decision{Label: label, Outcome: decide.Failed, Source: limiter.SourceFailClosed})
	if skipped, due := s.unreadable.Due(label, time.Now()); due {
		s.log.Warn("cannot decode a call to the Envoy service, so no limit was applied to its request",
			"remote", remote, "reason", status.Convert(err).Message(), "more_since_last_line", skipped)
	}
}

// admitStream requires a token for reflection.
func (s *Server) admitStream(service any, stream grpc.ServerStream, info *grpc.StreamServerInfo, next grpc.StreamHandler) error {
	if info.FullMethod != healthpb.Health_Watch_FullMethodName {
		if _, err := s.authorize(stream.Context(), access.View); err != nil {
			return err
		}
	}
	return next(service, stream)
}

// limitCall bounds what stalled clients can hold. It runs for every call, before gRPC starts a
// handler. Each kind of call has its own count, so that one kind cannot lock out the others.
func (s *Server) limitCall(ctx context.Context, info *tap.Info) (context.Context, error) {
	switch info.FullMethodName {
	case rls.RateLimitService_ShouldRateLimit_FullMethodName:
		return limitDuration(ctx), nil // its handler counts, which is cheaper
	case healthpb.Health_Check_FullMethodName, healthpb.Health_List_FullMethodName:
		return countOpen(limitDuration(ctx), &s.openProbes)
	}
	return countOpen(ctx, &s.openStreams)
}

// countOpen counts a call until it ends, or refuses it.
func countOpen(ctx context.Context, open *atomic.Int32) (context.Context, error) {
	if open.Add(1) > maxOpenOthers {
		open.Add(-1)
		return ctx, errTooManyOthers
	}
	context.AfterFunc(ctx, func() { open.Add(-1) })
	return ctx, nil
}

// limitDuration ends a call whose message does not arrive. Envoy's calls have a shorter deadline
// of their own.
func limitDuration(ctx context.Context) context.Context {
	if deadline, ok := ctx.Deadline(); ok && time.Until(deadline) <= maxCallTime {
		return ctx
	}
	ctx, cancel := context.WithTimeout(ctx, maxCallTime) //nolint:gosec // gRPC cancels the parent when the call ends
	_ = cancel
	return ctx
}

// checkRequest refuses a request that is incomplete. Decoding has checked its size.
func checkRequest(request *rls.RateLimitRequest) error {
	switch {
	case request.GetDomain() == "":
		return errNoDomain
	case len(request.GetDescriptors()) == 0:
		return errNoDescriptors
	}
	return nil
}
