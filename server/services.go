package server

import (
	"context"
	"fmt"
	"log/slog"
	"net/http"

	"github.com/murmurate/murmurate/internal/budget"
	"github.com/murmurate/murmurate/observe"
)

// service is an optional listener: that for Redis clients, or that for Envoy.
type service struct {
	Service
	name    ListenerName
	address string           // as configured
	socket  *listener        // nil until bound
	conns   *budget.Listener // wraps socket
}

// RedisAddr returns the HOST:PORT of the Redis listener. It is empty without redis.listen.
func (s *Server) RedisAddr() string { return s.addrOf(RedisListener) }

// GRPCAddr returns the HOST:PORT of Envoy's rate limit service. It is empty without grpc.listen.
func (s *Server) GRPCAddr() string { return s.addrOf(GRPCListener) }

func (s *Server) addrOf(name ListenerName) string {
	for _, v := range s.services {
		if v.name == name {
			return v.socket.Addr().String()
		}
	}
	return ""
}

// openServices prepares the configured services, and loads their rules.
func (s *Server) openServices() (err error) {
	for _, v := range []*service{
		{name: RedisListener, address: s.cfg.Redis.Listen},
		{name: GRPCListener, address: s.cfg.GRPC.Listen},
	} {
		if v.address == "" {
			continue
		}
		v.Service, err = OpenListener(v.name, s.cfg, s.log)
		if err != nil {
			return err
		}
		s.services = append(s.services, v)
		if rules, ok := v.Service.(RuleService); ok {
			s.rules = rules
		}
	}
	s.logRules()
	return nil
}

// bindServices binds their addresses. Clients wait in the kernel's queue until startServices.
func (s *Server) bindServices(ctx context.Context) (err error) {
	for _, v := range s.services {
		v.socket, err = bind(ctx, string(v.name), v.address, fmt.Sprintf("%[1]s.listen or --%[1]s", v.name))
		if err != nil {
			return err
		}
		v.conns = budget.Listen(v.socket, s.front.connLimit, s.log)
	}
	return nil
}

func (s *Server) startServices() {
	host := Host{
		Node: s.node, Tracer: s.tracer, Budget: s.front.budget,
		Ready: func() bool { return s.Readiness().Ready }, Request: s.noteRequest,
	}
	for _, v := range s.services {
		host.TLS = s.certificates.serviceConfig(v.name)
		v.Start(host)
		s.metrics.Export(v.samples)
		s.front.run(v.socket, func() error { return v.Serve(v.conns) }, v.Shutdown)
	}
}

func (s *Server) serviceNames() (names []string) {
	for _, v := range s.services {
		names = append(names, string(v.name))
	}
	return names
}

func (v *service) samples() []observe.Sample {
	open, dropped := v.conns.Stats()
	prefix := "murmurate_" + string(v.name)
	return append(v.Samples(),
		observe.Sample{Name: prefix + "_connections", Help: "Open connections of clients.", Value: float64(open)},
		observe.Sample{Name: prefix + "_dropped_connections_total", Help: "Connections closed because of the connection limit.", Counter: true, Value: float64(dropped)})
}

// withServiceRoutes adds /json and /healthcheck to api if the Envoy service is on.
func (s *Server) withServiceRoutes(api http.Handler) http.Handler {
	if s.rules == nil {
		return api
	}
	return s.rules.Routes(api)
}

func (s *Server) hasRuleFiles() bool { return s.rules != nil && s.cfg.GRPC.DomainsDir != "" }

// logRules reports rule files that take effect.
func (s *Server) logRules() {
	if !s.hasRuleFiles() {
		return
	}
	r := s.rules.Rules()
	s.log.Info("Envoy rules loaded", "dir", s.cfg.GRPC.DomainsDir, "domains", r.Domains, "rules", r.Rules)
	logFaults(s.log, slog.LevelWarn, "configuration warning", r.Warnings)
}
