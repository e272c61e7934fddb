package listenerlabel

import "strings"

const (
	redisPrefix = "redis:"
	envoyPrefix = "envoy:"
)

const (
	// RedisCounter labels INCR, INCREX and the other commands that add to a counter.
	RedisCounter = redisPrefix + "counter"
	// RedisThrottle labels CL.THROTTLE.
	RedisThrottle = redisPrefix + "throttle"
	// RedisScript labels EVAL and its relatives.
	RedisScript = redisPrefix + "script"
	// EnvoyUnknown labels requests for a domain that has no rules. A domain is never empty.
	EnvoyUnknown = envoyPrefix
)

// Envoy returns the label of a configured domain. It allocates.
func Envoy(domain string) string { return envoyPrefix + strings.ToValidUTF8(domain, "\uFFFD") }

// Is reports whether name is a listener's label.
func Is(name string) bool {
	return name == RedisCounter || name == RedisThrottle || name == RedisScript || strings.HasPrefix(name, envoyPrefix)
}
