package config

import (
	"strings"

	"github.com/murmurate/murmurate/config/diff"
)

// reloadable reports whether a node can apply a change of the setting at path without a restart.
// For the settings of TLS, see also certificateOf.
func reloadable(path string) bool {
	switch {
	case path == "log.level", path == policiesDirPath, strings.HasPrefix(path, "http.jwt."), strings.HasPrefix(path, "top."):
		return true
	case path == tokensPath, path == "http.auth_tokens", path == "http.check_tokens", path == "http.open", path == "http.inline_limits":
		return true
	case path == "grpc.listen", path == domainsDirPath, path == "grpc.merge_domains", path == "grpc.max_connection_age", path == "grpc.hide_values":
		return false
	case parent(path) == "grpc", parent(path) == "webhook", path == "redis.max_life":
		return true
	}
	return certificateOf(path) != ""
}

// certificateOf returns the setting that turns on the TLS to which path belongs, or "". Turning TLS
// on or off needs a restart, so path is reloaded only if that setting has a value before and after.
func certificateOf(path string) string {
	switch {
	case path == grpcClientCAPath, strings.HasPrefix(path, "http.tls."):
		return "http.tls.cert"
	case strings.HasPrefix(path, "cluster.tls."):
		return "cluster.tls.cert"
	}
	return ""
}

// NeedRestart returns the names of the settings that differ between c and next and take
// effect only after a restart, in the order of the file.
//
// These can be reloaded: the policies, policies_dir, log.level, the tokens,
// http.inline_limits, http.jwt, top, webhook, redis.max_life, how the Envoy service counts and
// answers, and the certificates. Turning TLS on or off needs a restart.
func (c *Config) NeedRestart(next *Config) []string {
	asGiven := func(string) diff.Origin { return diff.FromFile }
	changes := diff.CompareSettings(c.outlineSettings(asGiven), next.outlineSettings(asGiven))
	return diff.NeedRestart(changes)
}
