package config

import (
	"cmp"
	"fmt"
	"path/filepath"
	"regexp"
	"strings"
)

// shellSyntax matches a part of a path that only a shell would expand.
var shellSyntax = regexp.MustCompile(`^(~)[\w.-]*(?:/|$)|/(~)(?:/|$)|(?:^|[/_.-])(\$[A-Za-z_]\w*|\$\{\w+\})`)

// pathHint says what to write instead of the ~ or the variable in path. It
// returns "" if there is none.
func pathHint(path string) string {
	m := shellSyntax.FindStringSubmatch(filepath.ToSlash(path))
	if m == nil {
		return ""
	}
	return fmt.Sprintf("%s is not expanded: write the full path, or use ${%s} in the configuration file and pass --expand-env",
		cmp.Or(m[1], m[2], m[3]), cmp.Or(strings.Trim(m[3], "${}"), "HOME"))
}

// paths refuses shell syntax in the settings that name files and directories.
func (v *validator) paths() {
	for _, s := range []struct{ setting, path string }{
		{"node.data_dir", v.Node.DataDir},
		{"http.tls.cert", v.HTTP.TLS.Cert},
		{"http.tls.key", v.HTTP.TLS.Key},
		{"http.tls.client_ca", v.HTTP.TLS.ClientCA},
		{"http.jwt.public_key", v.HTTP.JWT.PublicKey},
		{"http.jwt.jwks_file", v.HTTP.JWT.JWKSFile},
		{"cluster.tls.cert", v.Cluster.TLS.Cert},
		{"cluster.tls.key", v.Cluster.TLS.Key},
		{"cluster.tls.ca", v.Cluster.TLS.CA},
		{grpcClientCAPath, v.GRPC.ClientCA},
		{domainsDirPath, v.GRPC.DomainsDir},
		{"grpc.xds.tls.cert", v.GRPC.XDS.TLS.Cert},
		{"grpc.xds.tls.key", v.GRPC.XDS.TLS.Key},
		{"grpc.xds.tls.ca", v.GRPC.XDS.TLS.CA},
		{policiesDirPath, v.PoliciesDir},
	} {
		if strings.Contains(s.path, "${") && v.locate(s.setting).Var == "" {
			continue // escaped on purpose, or expand has reported it
		}
		if hint := pathHint(s.path); hint != "" {
			v.report(s.setting, "%s; if the literal path already holds data, move it first", hint)
		}
	}
}
