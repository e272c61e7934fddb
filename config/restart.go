package config

import (
	"reflect"
	"strings"
)

// reloadable reports whether a node started with c can apply next's setting at path
// without a restart.
func (c *Config) reloadable(next *Config, path string) bool {
	switch {
	case path == "log.level", path == policiesDirPath, strings.HasPrefix(path, "http.jwt."), strings.HasPrefix(path, "top."):
		return true
	case path == "http.auth_tokens", path == "http.check_tokens", path == "http.inline_limits":
		return true
	case path == "grpc.listen", path == domainsDirPath, path == "grpc.merge_domains", path == "grpc.max_connection_age", path == "grpc.hide_values":
		return false
	case path == grpcClientCAPath:
		return c.HTTP.TLS.Cert != "" && next.HTTP.TLS.Cert != ""
	case parent(path) == "grpc", parent(path) == "webhook", path == "redis.max_life":
		return true
	case strings.HasPrefix(path, "http.tls."): // turning TLS on or off needs a restart
		return c.HTTP.TLS.Cert != "" && next.HTTP.TLS.Cert != ""
	case strings.HasPrefix(path, "cluster.tls."):
		return c.Cluster.TLS.Cert != "" && next.Cluster.TLS.Cert != ""
	}
	return false
}

// NeedRestart returns the names of the settings that differ between c and next and take
// effect only after a restart, in the order of the file.
//
// These can be reloaded: the policies, policies_dir, log.level, the tokens,
// http.inline_limits, http.jwt, top, webhook, redis.max_life, how the Envoy service counts and
// answers, and the certificates. Turning TLS on or off needs a restart.
func (c *Config) NeedRestart(next *Config) []string {
	var names []string
	old := reflect.ValueOf(c).Elem()
	changed := reflect.ValueOf(next).Elem()
	for _, s := range settings() {
		if c.reloadable(next, s.path) {
			continue
		}
		if !reflect.DeepEqual(old.FieldByIndex(s.index).Interface(), changed.FieldByIndex(s.index).Interface()) {
			names = append(names, s.path)
		}
	}
	return names
}
