package diff

import (
	"cmp"
	"slices"
)

// The settings outside the policies on which counts depend. Those of http.jwt are in tokens.go.
const (
	SecretPath      = "cluster.secret"
	IdentityKeyPath = "cluster.identity_key"
	labelPath       = "cluster.label"
	dataDirPath     = "node.data_dir"
	policiesDirPath = "policies_dir"

	ipv4PrefixPath     = "http.ipv4_prefix"
	ipv6PrefixPath     = "http.ipv6_prefix"
	trustedProxiesPath = "http.trusted_proxies"
	clientIPHeaderPath = "http.client_ip_header"
	singleOwnerPath    = "redis.single_owner_databases"
	calendarMonthsPath = "grpc.calendar_months"
)

// find returns the zero value if there is no such setting.
func find(settings []Setting, path string) Setting {
	if i := slices.IndexFunc(settings, func(s Setting) bool { return s.Path == path }); i >= 0 {
		return settings[i]
	}
	return Setting{}
}

// effective returns the settings that a node with running would have after a restart with next,
// in the same order. next may have been read on another machine.
func effective(running, next []Setting) []Setting {
	result := slices.Clone(running)
	for i, old := range running {
		s := find(next, old.Path)
		switch {
		case s.Path == "": // read by a release that does not have this setting
		case old.Origin == FromProcess && s.Origin != FromProcess: // takes precedence over a file
		case old.Origin == FromDefault && s.Origin == FromDefault: // can depend on the machine's memory
		default:
			s.Live = old.Live
			s.LiveWith = old.LiveWith
			result[i] = s
		}
	}
	return result
}

// needsRestart reports whether a change of s takes effect only after a restart.
func needsRestart(s Setting, running, next []Setting) bool {
	if s.LiveWith == "" {
		return !s.Live
	}
	return find(running, s.LiveWith).Value == "" || find(next, s.LiveWith).Value == ""
}

// CompareSettings lists the changes outside the policies, in the order of running.
func CompareSettings(running, next []Setting) (changes []Change) {
	next = effective(running, next)
	for i, old := range running {
		if old.Value != next[i].Value {
			c := newChange(old, next[i])
			c.Restart = needsRestart(old, running, next)
			changes = append(changes, c)
		}
	}
	return changes
}

// Reloaded returns the settings that are in effect after a node with running has reloaded next.
func Reloaded(running, next []Setting) []Setting {
	next = effective(running, next)
	result := slices.Clone(running)
	for i, old := range running {
		if !needsRestart(old, running, next) {
			result[i] = next[i]
		}
	}
	return result
}

// Restarted returns the settings that are in effect after a node with running has started again with next.
func Restarted(running, next []Setting) []Setting { return effective(running, next) }

// LacksPoliciesDir reports whether next was read without a policies_dir that the node gets from
// its process. All policies of that directory would seem to be removed.
func LacksPoliciesDir(running, next []Setting) bool {
	dir := find(running, policiesDirPath)
	return dir.Origin == FromProcess && dir.Value != "" && find(next, policiesDirPath).Origin != FromProcess
}

// identity returns the hash of the identity key.
func identity(settings []Setting) string {
	return cmp.Or(find(settings, IdentityKeyPath).Identity, find(settings, SecretPath).Identity)
}
