package server

import (
	"fmt"
	"net/netip"
	"net/url"
	"strings"

	"github.com/murmurate/murmurate"
)

// maxLoggedPolicies keeps the line readable if a node has thousands of policies.
const maxLoggedPolicies = 20

// logStart tells the operator what is running, and where to watch it.
func (s *Server) logStart() {
	fields := []any{
		"version", murmurate.Version(),
		"policies", policyList(s.node.Policies().Names()),
	}
	if s.admin != nil {
		fields = append(fields, "dashboard", dashboardURL(s.AdminURL()))
	}
	s.log.Info("murmurate started", fields...)
}

// policyList formats the names of the policies for the log.
func policyList(names []string) string {
	if len(names) == 0 {
		return "none"
	}
	if len(names) <= maxLoggedPolicies {
		return strings.Join(names, ", ")
	}
	first := strings.Join(names[:maxLoggedPolicies], ", ")
	return fmt.Sprintf("%s and %d more", first, len(names)-maxLoggedPolicies)
}

// dashboardURL returns the dashboard's address, given the base URL of its listener.
func dashboardURL(base string) string {
	scheme, host, _ := strings.Cut(base, "://")
	listener, err := netip.ParseAddrPort(host)
	if err == nil && listener.Addr().IsUnspecified() {
		// Browsers do not open a wildcard address.
		host = fmt.Sprintf("localhost:%d", listener.Port())
	}
	dashboard := url.URL{Scheme: scheme, Host: host, Path: "/ui/"}
	return dashboard.String()
}
