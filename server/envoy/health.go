package envoy

import (
	"context"
	"time"

	"google.golang.org/grpc/codes"
	healthpb "google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/status"
)

const (
	// healthName is the service name that envoyproxy/ratelimit reports. The empty name is the
	// server as a whole.
	healthName = "ratelimit"
	// watchInterval is how often a Watch looks for a change. It hears of draining at once.
	watchInterval = time.Second
)

func (s *Server) healthy() bool {
	select {
	case <-s.draining:
		return false
	default:
	}
	if s.settings.Load().HealthRequiresRules && s.rules.Load().empty() {
		return false
	}
	return s.ready == nil || s.ready()
}

// health implements grpc.health.v1.Health. gRPC's own implementation has to be told of every
// change, and its watches keep a graceful stop waiting.
type health struct {
	healthpb.UnimplementedHealthServer
	server *Server
}

func (h health) status(service string) *healthpb.HealthCheckResponse {
	switch {
	case service != "" && service != healthName:
		return &healthpb.HealthCheckResponse{Status: healthpb.HealthCheckResponse_SERVICE_UNKNOWN}
	case h.server.healthy():
		return &healthpb.HealthCheckResponse{Status: healthpb.HealthCheckResponse_SERVING}
	}
	return &healthpb.HealthCheckResponse{Status: healthpb.HealthCheckResponse_NOT_SERVING}
}

func (h health) Check(_ context.Context, r *healthpb.HealthCheckRequest) (*healthpb.HealthCheckResponse, error) {
	response := h.status(r.GetService())
	if response.GetStatus() == healthpb.HealthCheckResponse_SERVICE_UNKNOWN {
		return nil, status.Errorf(codes.NotFound, "unknown service: use %q or an empty name", healthName)
	}
	return response, nil
}

func (h health) List(context.Context, *healthpb.HealthListRequest) (*healthpb.HealthListResponse, error) {
	current := h.status("")
	return &healthpb.HealthListResponse{Statuses: map[string]*healthpb.HealthCheckResponse{"": current, healthName: current}}, nil
}

func (h health) Watch(r *healthpb.HealthCheckRequest, stream healthpb.Health_WatchServer) error {
	ticker := time.NewTicker(watchInterval)
	defer ticker.Stop()
	draining := h.server.draining
	sent := healthpb.HealthCheckResponse_UNKNOWN
	for stopping := false; ; {
		if current := h.status(r.GetService()); current.GetStatus() != sent {
			if err := stream.Send(current); err != nil {
				return err
			}
			sent = current.GetStatus()
		}
		if stopping {
			return status.Error(codes.Unavailable, "the node is shutting down")
		}
		select {
		case <-ticker.C:
		case <-draining:
			draining = nil
		case <-h.server.stopping:
			stopping = true
		case <-stream.Context().Done():
			return stream.Context().Err()
		}
	}
}
