package redis

import (
	"context"
	"crypto/tls"
	"errors"
	"log/slog"
	"maps"
	"net"
	"slices"
	"sync/atomic"

	"github.com/murmurate/murmurate/internal/node"
	"github.com/murmurate/murmurate/server"

	"github.com/murmurate/murmurate"
	"github.com/murmurate/murmurate/config"
	"github.com/murmurate/murmurate/observe"
)

func init() {
	server.RegisterListener(server.RedisListener, func(cfg *config.Config, log *slog.Logger) (server.Service, error) {
		return &service{cfg: cfg, log: log, commands: make([]commandCounts, len(CommandNames()))}, nil
	})
}

// service implements server.Service.
type service struct {
	cfg      *config.Config // at the start
	log      *slog.Logger
	commands []commandCounts // in the order of CommandNames

	server *Server
	tls    *tls.Config
}

type commandCounts struct{ answered, failed atomic.Int64 }

func (s *service) Start(h server.Host) {
	s.tls = h.TLS
	s.server = New(Options{
		Engine: (*node.Node)(h.Node).Engine(), CheckAll: h.Node.CheckAllInto, Version: murmurate.Version(), Logger: s.log,
		Tokens: server.TokenTable(&s.cfg.HTTP), MaxLife: s.cfg.Redis.MaxLife,
		SingleOwnerDatabases: s.cfg.Redis.SingleOwner(), Budget: h.Budget,
		Hooks: Hooks{Commands: s.count, Request: h.Request},
	})
}

func (s *service) Serve(l net.Listener) error {
	if s.tls != nil {
		l = tls.NewListener(l, s.tls)
	}
	if err := s.server.Serve(l); !errors.Is(err, ErrServerClosed) {
		return err
	}
	return nil
}

func (s *service) Configure(next *config.Config) {
	s.server.SetTokens(server.TokenTable(&next.HTTP))
	s.server.SetMaxLife(next.Redis.MaxLife)
}

func (s *service) Drain() { s.server.Drain() }

func (s *service) Shutdown(ctx context.Context) error { return s.server.Shutdown(ctx) }

func (s *service) count(name, n, failed int) {
	s.commands[name].answered.Add(int64(n))
	if failed > 0 {
		s.commands[name].failed.Add(int64(failed))
	}
}

// Samples leaves out the commands that no client has sent.
func (s *service) Samples() (samples []observe.Sample) {
	for i, name := range CommandNames() {
		failed := s.commands[i].failed.Load()
		answered := s.commands[i].answered.Load()
		if answered == 0 {
			continue
		}
		samples = append(samples, observe.Sample{
			Name: "murmurate_redis_commands_total", Help: "Redis commands answered, by name.",
			Counter: true, Label: "command", LabelValue: name, Value: float64(answered),
		}, observe.Sample{
			Name: "murmurate_redis_errors_total", Help: "Redis commands answered with an error, by name.",
			Counter: true, Label: "command", LabelValue: name, Value: float64(failed),
		})
	}
	samples = append(samples, observe.Sample{
		Name: "murmurate_redis_refused_writes_total", Help: "Redis writes that failed because a value or the table was full.",
		Counter: true, Value: float64(s.server.RefusedWrites()),
	})
	unsupported := s.server.Unsupported()
	for _, name := range slices.Sorted(maps.Keys(unsupported)) {
		samples = append(samples, observe.Sample{
			Name: "murmurate_redis_unsupported_commands_total", Help: "Unsupported Redis commands of clients and scripts, by name.",
			Counter: true, Label: "command", LabelValue: name, Value: float64(unsupported[name]),
		})
	}
	return samples
}
