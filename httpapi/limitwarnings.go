package httpapi

import (
	"cmp"
	"log/slog"
	"net/http"

	"github.com/murmurate/murmurate/httpapi/routescope"
)

// warnerOf returns a function that logs a warning, unless middleware of the same node has done so recently.
func warnerOf(node Checker, s *settings) func(message string, attrs ...any) {
	if isNil(node) { // every request gets 500
		return func(string, ...any) {}
	}
	scope := routescope.Of(node)
	log := s.log
	if !s.hasLog {
		log = defaultLogger(scope)
	}
	return func(message string, attrs ...any) {
		if scope.Warnings.Due(message) {
			log.Warn("murmurate: "+message, attrs...)
		}
	}
}

// defaultLogger returns the node's logger if it has one.
func defaultLogger(scope *routescope.Scope) *slog.Logger {
	return cmp.Or(scope.Logger, slog.Default())
}

// warnIfAlone warns if the node counts alone although the user may expect a cluster.
func (l *inlineLimit) warnIfAlone() {
	if l.scope.WhyAlone == nil {
		return
	}
	reason := l.scope.WhyAlone()
	if reason != "" {
		l.warn(reason)
	}
}

// watchCluster is warnIfAlone for use with every request.
func (l *inlineLimit) watchCluster() {
	if l.scope.Warnings.LookDue() {
		l.warnIfAlone()
	}
}

// warnOfRouter warns if the key needs a wildcard or a pattern that no router has given r.
func (l *rateLimit) warnOfRouter(r *http.Request) {
	for _, part := range l.routerParts {
		if !part.MissingFrom(r) {
			continue
		}
		if part.Wildcard == "" {
			l.Warn("ByPattern finds no pattern, because the limit is outside the router or the router sets none: use httpapi.ByFunc with the router's own function")
		} else {
			l.Warn("ByPathValue finds no such wildcard, so requests are counted without it: put the limit on the route, or under gorilla/mux use httpapi.ByFunc with mux.Vars",
				"wildcard", part.Wildcard)
		}
	}
}
