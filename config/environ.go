package config

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/murmurate/murmurate/config/syntax"
	"github.com/murmurate/murmurate/policy"
)

// prefix begins the name of every environment variable that is a setting.
const prefix = "MURMURATE_"

// assignment sets one setting from outside the file.
type assignment struct {
	setting
	from  string // the variable or the flag
	value any    // has the schema's type; nil if it is invalid
}

// variable returns the setting's environment variable, such as MURMURATE_HTTP_LISTEN for
// http.listen.
func (s setting) variable() string {
	return prefix + strings.ToUpper(strings.ReplaceAll(s.path, ".", "_"))
}

// commandVariables are read by commands and clients, and are not settings.
var commandVariables = []string{prefix + "APPLICATION", prefix + "BINARY", prefix + "CONFIG", prefix + "DISABLED", prefix + "SERVER", prefix + "TOKEN_FILE"}

// readEnv finds the settings among environment variables. An empty variable
// counts as not set.
func readEnv(given map[string]string, f *files) ([]assignment, []Fault) {
	var set []assignment
	var faults []Fault
	for _, s := range settings() {
		name := s.variable()
		a := assignment{setting: s, from: name}
		written := given[name]
		if s.secret {
			file := name + "_FILE"
			if path := given[file]; path != "" {
				a.from = file
				secret, err := s.readSecret(path, f)
				if err == nil && written != "" {
					err = fmt.Errorf("is also set by %s: remove one of the two", name)
				}
				if err != nil {
					faults = append(faults, Fault{Var: file, Path: s.path, Detail: err.Error()})
					set = append(set, a)
					continue
				}
				written = secret
			}
		}
		if written == "" {
			continue
		}
		value, err := s.parseAll(written)
		if err != nil {
			faults = append(faults, Fault{Var: a.from, Path: s.path, Detail: err.Error()})
		}
		a.value = value
		set = append(set, a)
	}
	return set, faults
}

// readSecret returns the content of the file at path, without surrounding space.
func (s setting) readSecret(path string, f *files) (string, error) {
	data, err := f.readFileOrPipe(path)
	if err != nil {
		return "", fmt.Errorf("the file %s %w", path, err)
	}
	// Only tokens are text. Other secrets are key material, where every byte counts.
	if decoded, invalid := syntax.DecodeText(data); s.kind == list && invalid == nil {
		data = decoded
	}
	secret := strings.TrimSpace(string(data))
	if secret == "" {
		return "", fmt.Errorf("the file %s is empty", path)
	}
	if s.kind == list && strings.Contains(secret, "#") {
		return "", fmt.Errorf("the file %s contains #, but token files cannot have comments: write only tokens, one per line", path)
	}
	return secret, nil
}

// emptyTokens returns an error for the empty variables that leave c without tokens.
// The usual cause is a failed substitution in a deployment script.
func emptyTokens(env *expander, c *Config) []Fault {
	unset := map[string]bool{
		"http.check_tokens": len(c.HTTP.CheckTokens) == 0,
		"http.auth_tokens":  len(c.HTTP.AuthTokens) == 0,
	}
	var faults []Fault
	for _, s := range settings() {
		for _, name := range []string{s.variable(), s.variable() + "_FILE"} {
			if _, given := env.vars[name]; given && unset[s.path] && !env.used[name] {
				faults = append(faults, Fault{Var: name, Path: s.path, Detail: "is empty, so the node would run without these tokens: give the variable a value, or unset it"})
			}
		}
	}
	return faults
}

// unknownVariables reports the MURMURATE_ variables that are neither settings nor used in
// placeholders. A misspelled setting is an error. Any other name may belong to another program.
func unknownVariables(given map[string]string, used map[string]bool) (faults, warnings []Fault) {
	known := slices.Clone(commandVariables)
	for _, s := range settings() {
		known = append(known, s.variable())
		if s.secret {
			known = append(known, s.variable()+"_FILE")
		}
	}
	short := make([]string, len(known)) // without the common prefix, which would make all names look similar
	for i := range known {
		short[i] = strings.TrimPrefix(known[i], prefix)
	}
	for name, value := range given {
		if !strings.HasPrefix(name, prefix) || value == "" || used[name] || slices.Contains(known, name) || fromKubernetes(name, value) {
			continue
		}
		rest := strings.TrimPrefix(name, prefix)
		meant := prefix + policy.Nearest(rest, short)
		if meant == prefix {
			meant = prefix + "GRPC_" + rest // envoyproxy/ratelimit's name
		}
		fault := Fault{Var: printable(name), Detail: "unknown variable, ignored"}
		switch {
		case !slices.Contains(known, meant):
			warnings = append(warnings, fault)
		case meant == prefix+"HTTP_OPEN": // HTTP_PORT is as near, and a node that lacks this setting says so itself
			warnings = append(warnings, fault)
		case slices.Contains(commandVariables, meant):
			fault.Detail += fmt.Sprintf(" (did you mean %q?)", meant)
			warnings = append(warnings, fault)
		default:
			fault.Detail = fmt.Sprintf("unknown variable (did you mean %q?): correct it, or unset it", meant)
			faults = append(faults, fault)
		}
	}
	return faults, warnings
}

var (
	serviceAddress = regexp.MustCompile(`_SERVICE_(HOST|PORT(_[A-Z0-9_]+)?)$`)
	serviceLink    = regexp.MustCompile(`_PORT(_[0-9]+_(TCP|UDP|SCTP)(_(PROTO|PORT|ADDR))?)?$`)
	linkURL        = regexp.MustCompile(`^(tcp|udp|sctp)://`)
	linkPart       = regexp.MustCompile(`_[0-9]+_(TCP|UDP|SCTP)_(PROTO|PORT|ADDR)$`)
)

// fromKubernetes reports whether a variable is one that Kubernetes injects for each
// Service in the namespace. A Service named murmurate or murmurate-something gives
// MURMURATE_SERVICE_HOST, MURMURATE_PORT=tcp://10.0.0.1:7380,
// MURMURATE_PORT_7380_TCP_ADDR and so on, which need no warning.
func fromKubernetes(name, value string) bool {
	name = "_" + strings.TrimPrefix(name, prefix)
	return serviceAddress.MatchString(name) || linkPart.MatchString(name) ||
		(serviceLink.MatchString(name) && linkURL.MatchString(value))
}
