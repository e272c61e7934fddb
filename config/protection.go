package config

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/murmurate/murmurate/config/syntax"
)

// protection is a reloadable setting whose default leaves the node open.
type protection struct {
	path string
	off  string // the value that turns it off
	on   func(*Config) bool
}

var protections = []protection{
	{tokensPath, "[]", func(c *Config) bool { return len(c.HTTP.Tokens) > 0 }},
	{"http.auth_tokens", "[]", func(c *Config) bool { return len(c.HTTP.AuthTokens) > 0 }},
	{"http.check_tokens", "[]", func(c *Config) bool { return len(c.HTTP.CheckTokens) > 0 }},
	{"http.inline_limits", "true", func(c *Config) bool { return !c.HTTP.InlineLimits }},
	{"http.tls.client_ca", `""`, func(c *Config) bool { return c.HTTP.TLS.ClientCA != "" }},
	{grpcClientCAPath, `""`, func(c *Config) bool { return c.GRPC.ClientCA != "" }},
}

func isProtection(path string) bool {
	return slices.ContainsFunc(protections, func(p protection) bool { return p.path == path })
}

var errPoliciesGone = errors.New("there are no policies any more, so the file may be incomplete; restart the node to use the built-in policy")

// checkReload keeps an empty or half-written file from removing the policies or
// a protection of current. next is the configuration loaded from d.
func (d *document) checkReload(current, next *Config) error {
	if next.BuiltIn() && !current.BuiltIn() {
		return errPoliciesGone
	}
	var missing []string
	for _, p := range protections {
		if p.on(current) && !p.on(next) && !d.explicit[p.path] {
			missing = append(missing, fmt.Sprintf("%s is no longer set: restore it, or write %s: %s to remove the restriction", p.path, p.name(), p.off))
		}
	}
	if len(missing) > 0 {
		return fmt.Errorf("the configuration may be incomplete; %s", strings.Join(missing, "; "))
	}
	return nil
}

// name is the last element of the setting's path.
func (p protection) name() string { return p.path[len(parent(p.path))+1:] }

// valuelessProtections refuses a protection that is named without a value, as
// a template leaves it when a variable is missing.
func (v *validator) valuelessProtections() {
	for _, p := range protections {
		if n, exact := v.doc.find(p.path); exact && n.Kind == syntax.Null && !p.on(v.Config) {
			v.report(p.path, "has no value, so it would restrict nothing: give it a value, or write %s: %s", p.name(), p.off)
		}
	}
}
