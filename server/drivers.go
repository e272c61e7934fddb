package server

import (
	"context"
	"crypto/tls"
	"fmt"
	"log/slog"
	"net"
	"net/http"

	"github.com/murmurate/murmurate"
	"github.com/murmurate/murmurate/config"
	"github.com/murmurate/murmurate/httpapi"
	"github.com/murmurate/murmurate/internal/budget"
	"github.com/murmurate/murmurate/observe"
	"github.com/murmurate/murmurate/observe/tracing"
)

// This file connects the server to its optional listeners, so that it need not
// link them.
//
// Packages server/redis and server/envoy [RegisterListener] themselves when they are imported, as
// database drivers do. The server calls [OpenListener] and binds the address before its node joins the
// cluster. It then starts the [Service], passes reloads on to it, and shuts it down before the
// node closes.

// ListenerName is a listener's section in the configuration, and its flag.
type ListenerName string

// The listeners.
const (
	RedisListener ListenerName = "redis"
	GRPCListener  ListenerName = "grpc"
)

var packages = map[ListenerName]string{
	RedisListener: "github.com/murmurate/murmurate/server/redis",
	GRPCListener:  "github.com/murmurate/murmurate/server/envoy",
}

// Driver returns a service for cfg. It may read files, but starts nothing.
type Driver func(cfg *config.Config, log *slog.Logger) (Service, error)

var drivers = make(map[ListenerName]Driver)

// RegisterListener makes a listener available. Only init functions may call it.
func RegisterListener(name ListenerName, d Driver) { drivers[name] = d }

// OpenListener returns the named listener's service. Errors in files are a [*config.Faults].
func OpenListener(name ListenerName, cfg *config.Config, log *slog.Logger) (Service, error) {
	open := drivers[name]
	if open == nil {
		return nil, fmt.Errorf("%s.listen is set, but this program does not include that listener: add import _ %q", name, packages[name])
	}
	return open(cfg, log)
}

// Host is what a server shares with a service.
type Host struct {
	Node *murmurate.Node
	// Budget is the memory for the clients of all listeners.
	Budget *budget.Budget
	// TLS follows the renewals of http.tls, and offers no application protocol. Nil: plain text.
	TLS *tls.Config
	// Ready reports what /readyz does.
	Ready func() bool
	// Request must be called when a check arrives. A draining server waits while they do.
	Request func()
	// Tracer is nil if tracing is off.
	Tracer *tracing.Tracer
}

// Service speaks one protocol. Start is called first, and Shutdown last.
type Service interface {
	Start(Host)
	// Serve accepts connections until l fails, or until Shutdown, after which it returns nil.
	// Open connections outlive it.
	Serve(l net.Listener) error
	// Configure applies the settings that can change while the service runs.
	Configure(next *config.Config)
	// Samples returns the service's metrics.
	Samples() []observe.Sample
	// Drain asks clients to move to another node. It does not wait.
	Drain()
	// Shutdown waits for requests in flight until ctx ends, and closes all connections.
	Shutdown(ctx context.Context) error
}

// RuleService is a Service that has rules of its own, and routes on the HTTP listener.
type RuleService interface {
	Service
	// Rules describes the rules in force. It may be called before Start.
	Rules() Rules
	// Changed reports whether the rule files differ from what was last loaded.
	Changed() bool
	// Load reads the rule files, and returns a function that puts them in force.
	Load() (apply func(), err error)
	// Readiness returns the condition for /readyz, and whether the node may be ready.
	Readiness() (c httpapi.Condition, ready bool)
	// Routes serves the service's paths, and passes other requests to next.
	Routes(next http.Handler) http.Handler
}

// Rules describes a set of rules.
type Rules struct {
	Domains, Rules int
	Warnings       []config.Fault
}
