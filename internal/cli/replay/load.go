package replay

import (
	"errors"
	"os"
	"reflect"
	"regexp"
	"slices"
	"strings"

	"github.com/murmurate/murmurate/config"
)

// used are the settings that a replay depends on, besides the policies.
var used = []string{"policies_dir", "http.trusted_proxies", "http.client_ip_header", "http.ipv4_prefix", "http.ipv6_prefix", "limiter.max_keys"}

func isUsed(path string) bool {
	return strings.HasPrefix(path, "policies") || slices.ContainsFunc(used, func(u string) bool { return strings.HasPrefix(path, u) })
}

// Load reads a configuration for a replay. The settings that a replay does not use are
// replaced by their defaults, so a production file loads on a machine that lacks its
// secrets, certificates and data directory. warnings are about the other settings.
func Load(s config.Source) (cfg *config.Config, warnings []config.Fault, err error) {
	s.Flags = make(map[string]any)
	addDefaults(s.Flags, "", reflect.ValueOf(config.Default()).Elem())
	// Quotas and jwt:CLAIM are valid only with these two. Neither is ever used.
	s.Flags["node.data_dir"] = "unused"
	s.Flags["http.jwt.jwks_url"] = "https://unused.invalid/"
	s.Env = slices.DeleteFunc(slices.Clone(s.Env), secretFile.MatchString)

	cfg, err = config.Load(s)
	if info, statErr := os.Stat(s.File); statErr == nil && info.Mode().IsRegular() { // a pipe can be read only once
		// An empty variable omits its setting, except for secrets and the like, which need a value.
		for _, value := range []string{"", "unused"} {
			if names := missingVariables(err); len(names) > 0 {
				for _, name := range names {
					s.Env = append(s.Env, name+"="+value)
				}
				cfg, err = config.Load(s)
			}
		}
	}
	if err != nil {
		return nil, nil, err
	}
	return cfg, slices.DeleteFunc(slices.Clone(cfg.Warnings()), func(f config.Fault) bool { return f.Path != "" && !isUsed(f.Path) }), nil
}

func addDefaults(flags map[string]any, prefix string, section reflect.Value) {
	for field, value := range section.Fields() {
		name, _, _ := strings.Cut(field.Tag.Get("yaml"), ",")
		switch path := prefix + name; {
		case name == "" || isUsed(path):
		case value.Kind() == reflect.Pointer: // a list that is empty by default
			flags[path] = ""
		case value.Kind() == reflect.Struct:
			addDefaults(flags, path+".", value)
		default:
			flags[path] = value.Interface()
		}
	}
}

var (
	secretFile      = regexp.MustCompile(`^MURMURATE_\w+_FILE=`)
	missingVariable = regexp.MustCompile(`^environment variable (\w+) is (not set|empty)`)
)

// missingVariables returns each ${VAR} that err reports as missing, unless a setting that
// the replay uses needs it.
func missingVariables(err error) (names []string) {
	faults, ok := errors.AsType[*config.Faults](err)
	if !ok {
		return nil
	}
	needed := make(map[string]bool)
	for _, f := range faults.List {
		if m := missingVariable.FindStringSubmatch(f.Detail); m != nil {
			names = append(names, m[1])
			needed[m[1]] = needed[m[1]] || isUsed(f.Path)
		}
	}
	return slices.DeleteFunc(names, func(name string) bool { return needed[name] })
}
