package policy

import "strings"

// This file names the traffic of the Redis and Envoy listeners in the places that
// otherwise show a policy's name: metrics, the dashboard and the top keys.
//
// Every label contains a colon, which no policy's name can.

const (
	// LabelRedisCounter labels INCR, INCREX and the other commands that add to a counter.
	LabelRedisCounter = redisPrefix + "counter"
	// LabelRedisThrottle labels CL.THROTTLE.
	LabelRedisThrottle = redisPrefix + "throttle"
	// LabelRedisScript labels EVAL and its relatives.
	LabelRedisScript = redisPrefix + "script"
	// LabelEnvoyUnknown labels requests for a domain that has no rules. A domain is never empty.
	LabelEnvoyUnknown = envoyPrefix
)

// EnvoyLabel returns the label of a configured domain. It allocates.
func EnvoyLabel(domain string) string { return envoyPrefix + strings.ToValidUTF8(domain, "\uFFFD") }

// IsListenerLabel reports whether name is a listener's label.
func IsListenerLabel(name string) bool {
	return name == LabelRedisCounter || name == LabelRedisThrottle || name == LabelRedisScript || strings.HasPrefix(name, envoyPrefix)
}
