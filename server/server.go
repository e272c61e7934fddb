package server

import (
	"context"
	"io"
	"log/slog"
	"net/http"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"github.com/murmurate/murmurate"
	"github.com/murmurate/murmurate/config"
	"github.com/murmurate/murmurate/config/diff"
	"github.com/murmurate/murmurate/httpapi"
	"github.com/murmurate/murmurate/httpapi/jwtclaims"
	"github.com/murmurate/murmurate/internal/activity/topkeys"
	"github.com/murmurate/murmurate/internal/node"
	"github.com/murmurate/murmurate/observe"
	"github.com/murmurate/murmurate/observe/dashboard"
	"github.com/murmurate/murmurate/observe/tracing"
	"github.com/murmurate/murmurate/policy"
	"github.com/murmurate/murmurate/server/webhook"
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
type Server struct {
	options Options
	cfg     *config.Config // the settings at the start; some change only with a restart
	log     *slog.Logger
	level   slog.LevelVar

	node    *murmurate.Node
	metrics *observe.Metrics
	top     *topkeys.Recorder
	webhook *webhook.Router
	tracer  *tracing.Tracer // nil: tracing is off
	client  *httpapi.ClientAddress
	jwt     jwtclaims.Verifier
	apis    []*httpapi.API
	handler http.Handler

	sendsNoWebhooks bool // see WithoutWebhooks

	activity     *dashboard.Service
	demoControls atomic.Pointer[http.Handler] // nil outside the demo

	certificates *certificates // nil: plain HTTP
	front        *front
	http         *endpoint // nil with NoListen
	admin        *endpoint // the same as http without http.admin_listen
	services     []*service
	rules        RuleService // the service that has rules, or nil

	// settings are those in effect: the latest that a reload could apply, and the others from the start.
	settings       atomic.Pointer[[]diff.Setting]
	reloads        reloads
	reloadRequests chan reloadRequest
	reloaderDone   chan struct{}

	failed   chan error
	broken   atomic.Bool   // failed has delivered
	draining atomic.Bool   // stopping is closed; requests read this
	stopping chan struct{} // closed when Drain begins
	arrived  chan struct{} // signals that a request came while draining
	drain    func() error
	close    func() error
	// drainTook is how much of node.shutdown_timeout Drain has used.
	drainTook time.Duration
}

// Start loads the configuration, starts the node and serves the HTTP API on
// http.listen. It returns when the node can decide, as [murmurate.Start] does; /livez
// answers before that. ctx bounds only the start. Call [Server.Close] before the program
// exits.
//
// If the configuration is invalid, the error is a [*config.Faults] that lists every
// problem.
func Start(ctx context.Context, o Options) (*Server, error) {
	r, err := start(ctx, o)
	if err != nil {
		return nil, err
	}
	r.logStart()
	go r.run()
	go r.reportFailure()
	go r.top.Run(r.stopping)
	return r.Server, nil
}

// start is Start without the background goroutines.
func start(ctx context.Context, o Options) (*reloader, error) {
	if o.Env == nil {
		o.Env = os.Environ()
	}
	if o.LogOutput == nil {
		o.LogOutput = os.Stderr
	}
	watch := config.NewWatch(config.Source{File: o.File, Env: o.Env, Flags: o.Settings, ExpandEnv: o.ExpandEnv, NoListen: o.NoListen})
	cfg, err := watch.Load()
	if err != nil {
		return nil, err
	}
	s := &Server{
		options: o, cfg: settingsOf(cfg), log: o.Logger,
		reloadRequests: make(chan reloadRequest), reloaderDone: make(chan struct{}),
		failed: make(chan error, 1), stopping: make(chan struct{}), arrived: make(chan struct{}, 1),
	}
	s.sendsNoWebhooks = ctx.Value(withoutWebhooksKey{}) != nil
	s.settings.Store(new(watch.Settings()))
	s.drain = sync.OnceValue(s.runDrain)
	s.close = sync.OnceValue(s.runClose)
	s.level.Set(logLevel(cfg.Log))
	if s.log == nil {
		s.log = newLogger(o.LogOutput, cfg.Log, &s.level)
	}
	s.top = topkeys.NewRecorder(topSettings(cfg), time.Now())
	s.reloads.succeeded(time.Now())
	s.loaded(cfg)
	if err := s.openServices(); err != nil {
		return nil, err
	}
	s.front = newFront(s.log, len(s.services))
	if err := s.open(ctx, cfg); err != nil {
		s.abortListeners()
		s.jwt.Close()
		return nil, err
	}
	return &reloader{Server: s, watch: watch, inForce: s.cfg}, nil
}

// open starts the parts. Listeners come before the node, so that an address in use is found
// before other nodes hear of this one, and so that /livez answers while it joins.
func (s *Server) open(ctx context.Context, cfg *config.Config) (err error) {
	s.client, err = ClientAddress(&s.cfg.HTTP)
	if err != nil {
		return err
	}
	policies, err := s.policies(cfg)
	if err != nil {
		return err
	}
	if err := s.setJWT(s.cfg); err != nil {
		return err
	}
	webhooks, err := s.webhookEndpoints(cfg)
	if err != nil {
		return err
	}
	s.webhook = webhook.NewRouter(webhook.Options{DataDir: s.cfg.Node.DataDir, Logger: s.log}, webhooks)
	if err := s.listen(ctx); err != nil {
		return err
	}
	nodeOptions := NodeOptions(s.cfg, policies, s.log)
	nodeOptions.StateDir = stateDir(s.options.StateDir, s.cfg)
	if err := s.startNode(ctx, nodeOptions); err != nil {
		return err
	}
	s.front.queue.Store((*node.Node)(s.node).Engine().Queue())
	s.setAddressBits()
	s.webhook.Start()
	s.metrics.Export(s.webhook.Samples)
	s.serveTop()
	s.startTracing(ctx)
	s.startServices()
	s.showDoctor(s.cfg)
	s.serveAPI()
	return nil
}

func (s *Server) policies(cfg *config.Config) (*policy.Set, error) {
	if s.options.Policies != nil {
		return s.options.Policies, nil
	}
	return cfg.PolicySet()
}

// settingsOf returns the part of cfg that a server keeps. It leaves out configured policies, which
// can be very large, and which the node has in compiled form.
func settingsOf(cfg *config.Config) *config.Config {
	settings := *cfg
	if !cfg.BuiltIn() { // the next reload asks this again, to detect an incomplete file
		settings.Policies = nil
	}
	return &settings
}

// loaded reports a configuration that takes effect.
func (s *Server) loaded(cfg *config.Config) {
	if s.options.OnLoad != nil {
		s.options.OnLoad(cfg, s.log)
	}
	logFaults(s.log, slog.LevelWarn, "configuration warning", cfg.Warnings())
	logCertificates(s.log, cfg, time.Now())
}

// Node returns the node, for checks from Go code. Close the server, not the node.
func (s *Server) Node() *murmurate.Node { return s.node }

// Failed delivers one error if the server cannot continue: a listener broke, or another
// node has taken this node's name. Close the server then.
func (s *Server) Failed() <-chan error { return s.failed }

func (s *Server) reportFailure() {
	var err error
	select {
	case err = <-s.node.Failed():
	case err = <-s.front.failed:
	case <-s.stopping:
		return
	}
	s.broken.Store(true)
	s.failed <- err
}
