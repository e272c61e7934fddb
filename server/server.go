package server

import (
	"context"
	"io"
	"log/slog"
	"net/http"

	"github.com/murmurate/murmurate"
	"github.com/murmurate/murmurate/config"
	"github.com/murmurate/murmurate/httpapi"
	"github.com/murmurate/murmurate/internal/serve/daemon"
	"github.com/murmurate/murmurate/policy"
)

// Options says where the configuration comes from. The zero value runs the default
// configuration, as changed by the environment.
type Options struct {
	// File is the configuration file, in YAML, JSON or TOML. Empty: none.
	File string
	// Env holds variables such as MURMURATE_CLUSTER_JOIN, which take precedence over
	// File. Nil: the process's environment.
	Env []string
	// Settings take precedence over Env. Each is named by its path, as in
	// {"node.name": "api-1"}.
	Settings map[string]any
	// ExpandEnv replaces ${VAR} and ${VAR:-default} in the files with values from Env.
	ExpandEnv bool
	// Policies, if not nil, are used in place of those in the configuration, also after
	// a reload.
	Policies *policy.Set

	// NoListen opens no HTTP listener, so the HTTP API is available only through
	// [Server.Handler]. The node still listens for other nodes, and on redis.listen and
	// grpc.listen if they are set.
	NoListen bool
	// Alone opens no ports for other nodes and joins no cluster, as [murmurate.Options.Alone] does.
	Alone bool
	// Profiler, if not nil, answers administrators' requests for /debug/pprof/. This
	// package does not import net/http/pprof, which would publish the program's profiles
	// on [http.DefaultServeMux].
	Profiler http.Handler
	// StateDir, if not empty, is a directory that several servers can share. One that has neither
	// node.data_dir nor cluster.join gets a folder in it, by its node.name or else its http.listen,
	// as its [murmurate.Options.StateDir].
	StateDir string

	// Logger receives the log. Nil: the log goes to LogOutput, with the configured
	// log.level and log.format.
	Logger *slog.Logger
	// LogOutput is used if Logger is nil. Nil: standard error.
	LogOutput io.Writer
	// OnLoad, if not nil, is called with the first configuration before the node starts,
	// and with each later one after it has been applied. It must not change cfg, or wait
	// for Reload or Close.
	OnLoad func(cfg *config.Config, log *slog.Logger)

	// OnThreshold and ThresholdKeys are those of [murmurate.Options]. They are independent of the
	// configured webhook.
	OnThreshold   func(policy.ThresholdEvent)
	ThresholdKeys bool
}

// Server is a node with its configuration, HTTP API and metrics. Its methods are safe
// for concurrent use.
type Server daemon.Server

func (s *Server) impl() *daemon.Server { return (*daemon.Server)(s) }

// Start loads the configuration, starts the node and serves the HTTP API on
// http.listen. It returns when the node can decide, as [murmurate.Start] does; /livez
// answers before that. ctx bounds only the start. Call [Server.Close] before the program
// exits.
//
// If the configuration is invalid, the error is a [*config.Faults] that lists every
// problem.
func Start(ctx context.Context, o Options) (*Server, error) {
	s, err := daemon.Start(ctx, daemon.Options(o))
	return (*Server)(s), err
}

// Node returns the node, for checks from Go code. Close the server, not the node.
func (s *Server) Node() *murmurate.Node { return s.impl().Node() }

// Middleware limits the requests to a handler by the configured policies. A policy
// without a key counts by the client's address. opts are applied after
// [Server.MiddlewareOptions].
func (s *Server) Middleware(opts ...httpapi.Option) func(http.Handler) http.Handler {
	return s.impl().Middleware(opts...)
}

// Limit is [murmurate.Node.Limit] with [Server.MiddlewareOptions], which are applied before opts.
func (s *Server) Limit(rate string, opts ...httpapi.Option) func(http.Handler) http.Handler {
	return s.Node().Limit(rate, append(s.MiddlewareOptions(), opts...)...)
}

// Limiter is [murmurate.Node.Limiter] with [Server.MiddlewareOptions], which are applied before opts.
func (s *Server) Limiter(name, rate string, opts ...httpapi.Option) *murmurate.Limiter {
	return s.Node().Limiter(name, rate, append(s.MiddlewareOptions(), opts...)...)
}

// MiddlewareOptions returns the configured trusted proxies, rate limit headers, CORS
// origins and JWT verification, as options for [httpapi.Middleware] and its adapters.
func (s *Server) MiddlewareOptions() []httpapi.Option { return s.impl().MiddlewareOptions() }

// Handler returns the whole HTTP API, with /metrics, /livez and /readyz, for a program
// that serves it on its own listener. Use [http.StripPrefix] to mount it below a path.
//
// The server cannot know who reaches that listener, so administration always requires
// one of http.auth_tokens. The other routes are open unless http.check_tokens is set.
// http.tls does not apply.
func (s *Server) Handler() http.Handler { return s.impl().Handler() }

// URL returns the base URL of the HTTP API, such as http://127.0.0.1:7380. It is empty
// with Options.NoListen.
func (s *Server) URL() string { return s.impl().URL() }

// AdminURL returns the base URL for administration. Without http.admin_listen it equals URL.
func (s *Server) AdminURL() string { return s.impl().AdminURL() }

// RedisAddr returns the HOST:PORT of the Redis listener. It is empty without redis.listen.
func (s *Server) RedisAddr() string { return s.impl().RedisAddr() }

// GRPCAddr returns the HOST:PORT of Envoy's rate limit service. It is empty without grpc.listen.
func (s *Server) GRPCAddr() string { return s.impl().GRPCAddr() }

// Readiness reports whether the node should be sent requests, as GET /readyz does. It is
// false from the start of Drain. A failed reload does not affect it, because the previous
// configuration stays in effect.
func (s *Server) Readiness() httpapi.Readiness { return s.impl().Readiness() }

// Reload reads the configuration now, without waiting for the server to notice a change.
// After an error the previous configuration stays in effect. The result is also logged,
// with cause, such as "SIGHUP".
func (s *Server) Reload(ctx context.Context, cause string) error { return s.impl().Reload(ctx, cause) }

// Failed delivers one error if the server cannot continue: a listener broke, or another
// node has taken this node's name. Close the server then.
func (s *Server) Failed() <-chan error { return s.impl().Failed() }

// Drain reports the node as not ready, waits for http.shutdown_delay, and hands its
// counters to the other nodes. The node still decides checks afterwards. A program with
// its own HTTP server calls Drain, shuts that server down, and then calls Close.
//
// Drain waits for the handoff for at most two seconds, and returns an error if it is not
// finished by then. It continues, and Close waits for the rest.
//
// Later calls wait for the first and return its result.
func (s *Server) Drain() error { return s.impl().Drain() }

// Close drains the node if that has not been done, finishes the requests in flight on
// its listeners, saves its counters and leaves the cluster. Together with Drain it takes at
// most node.shutdown_timeout more than http.shutdown_delay. A step that fails or takes too
// long is logged and returned, and the remaining steps still run. The error matches
// [murmurate.ErrCountersLost] if counters could be neither handed off nor saved.
//
// Later calls wait for the first and return its result.
func (s *Server) Close() error { return s.impl().Close() }
