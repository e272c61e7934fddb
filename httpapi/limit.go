package httpapi

import (
	"fmt"
	"net/http"
	"strconv"
	"sync"
	"sync/atomic"

	"github.com/murmurate/murmurate/httpapi/internal/middleware"
	"github.com/murmurate/murmurate/httpapi/request"
	"github.com/murmurate/murmurate/httpapi/routescope"
	"github.com/murmurate/murmurate/policy"
	"github.com/murmurate/murmurate/policy/routelimit"
)

// Limit returns middleware that admits each client at a rate such as "5/min", "100/15min" or
// "10 per 2 hours", and never more than the count in any interval of that length. With several rates,
// as in "10/min;100/day", a request must fit all of them. A count of 0 denies every request. node is
// a *murmurate.Node or a *client.Client, whose policies do not apply.
//
//	mux.Handle("POST /login", httpapi.Limit(node, "5/min")(login))
//
// The limit is a policy.Inline, so operators can peek at it, reset it and override it.
//
// Clients are counted by their address unless [WithKey] is given. Behind a proxy on another host, use
// [WithTrustedProxies]. [WithRate] and [WithBurst] change the rate. Responses and the other options
// are those of [Middleware].
//
// Each wrapped handler has its own counters, so a limit around a router counts all its routes
// together. Instances of a service find the same counter by the route's method and pattern, and by
// the import path of their main package. [WithApplication] or the environment variable
// MURMURATE_APPLICATION replaces that path, and [WithName] replaces the whole name.
//
// Limit logs a warning if clients seem to share the address of a proxy or have none, if the node
// counts without its cluster, or if a counter could be confused with another.
// It uses the logger of [WithLogger], or the node's, or [slog.Default].
//
// Like [http.Handle], Limit panics if an argument is invalid. If the node joins a cluster, or the
// client has another address than 127.0.0.1:7380, it also panics before the first request if the
// main package has a common path such as "app", or if only their order tells two stacked limits apart.
func Limit(node Checker, rate string, opts ...Option) func(http.Handler) http.Handler {
	l, misuse := newRateLimit(node, rate, opts)
	refuse(rate, misuse)
	l.warnIfAlone()
	if l.limit.hasName {
		return l.wrapNamed
	}
	application, given := routescope.Application(l.limit.application)
	if !given {
		refuse(rate, l.scope.ApplicationRefusal(application))
	}
	if warning := l.scope.ApplicationWarning(application); warning != "" {
		l.Warn(warning, "application", application)
	}
	l.rateText = rate
	l.mounts = l.scope.NewLimit(l.identity(application), l.inline.Period.String()+" "+l.Key.Describe())
	return l.wrapRoute
}

// refuse stops the program unless misuse is empty.
func refuse(rate, misuse string) {
	if misuse != "" {
		panic(fmt.Sprintf("murmurate: Limit(%q): %s", rate, misuse))
	}
}

// identity returns what all routes of l are known by.
func (l *rateLimit) identity(application string) routelimit.Identity {
	period := strconv.FormatInt(l.rate.Period().Milliseconds(), 10)
	if l.limit.rate != nil {
		period = routelimit.AnyPeriod
	}
	kind := l.Key.Describe()
	if l.Key.Kind() == policy.KeyIP {
		kind = routelimit.AddressKind
	}
	if l.Key.Kind() == policy.KeyFunc {
		kind = routelimit.FunctionKind
	}
	return routelimit.Identity{Application: application, Period: period, Kind: kind}
}

// rateLimit is the state that the handlers of one Limit share.
type rateLimit struct {
	*middleware.Limiter
	inlineLimit // without WithName, each route has a copy of its limit with its own name
	limit       limitSettings
	routerParts []request.RouterPart

	// These fields are unused with WithName.
	rateText string
	mounts   *routescope.Limit
	routes   sync.Map // from a mountedRoute to its *routeLimit
	// firstDeclared is the first result of a routeDeclarer, and warnedOfRoutes is set once another has differed.
	firstDeclared  atomic.Pointer[string]
	warnedOfRoutes atomic.Bool
}

// newRateLimit returns the limit, or describes the first invalid argument.
func newRateLimit(node Checker, rate string, opts []Option) (l *rateLimit, misuse string) {
	inline, s, misuse := newInlineLimit(node, rate, opts)
	if misuse != "" {
		return nil, misuse
	}
	l = &rateLimit{inlineLimit: inline}

	key := ByClientAddress(s.address)
	if s.limit.key != nil {
		key = *s.limit.key
		key.FallBackToAddress()
	}
	l.routerParts = key.RouterParts()
	l.limit = s.limit
	l.Limiter = newMiddleware(node, key, &s)
	return l, l.Misuse
}

// wrapNamed limits next with the counters that WithName has chosen.
func (l *rateLimit) wrapNamed(next http.Handler) http.Handler {
	requireHandler(next)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		l.serveUnder(w, r, next, middleware.Inline{Limit: &l.inline})
	})
}

// serveUnder decides r under limit, and then calls next or writes a refusal.
func (l *rateLimit) serveUnder(w http.ResponseWriter, r *http.Request, next http.Handler, limit middleware.Inline) {
	l.watchCluster()
	l.warnOfRouter(r)
	l.Serve(w, r, next, limit)
}

func requireHandler(h http.Handler) {
	f, isFunc := h.(http.HandlerFunc)
	if h == nil || (isFunc && f == nil) {
		panic("murmurate: Limit goes around a handler, and this one is nil")
	}
}
