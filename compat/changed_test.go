package compat

// changedFacts maps each recorded fact that was changed on purpose to the fact that must hold instead.
var changedFacts = map[string]string{
	// A default of 50 ms treated a slow node as a dead one. A deadline that is set keeps its meaning.
	`defaults: .cluster.deadline = "50ms"`:       `defaults: .cluster.deadline = "0s"`,
	`policies.yaml: .cluster.deadline = "50ms"`:  `policies.yaml: .cluster.deadline = "0s"`,
	`policies2.yaml: .cluster.deadline = "50ms"`: `policies2.yaml: .cluster.deadline = "0s"`,
	`environment2: .cluster.deadline = "50ms"`:   `environment2: .cluster.deadline = "0s"`,

	// Rate limiting libraries store strings, which 0.2 refused.
	"RESP2 SET m text #1: -ERR": "RESP2 SET m text #1: +OK",
	"RESP3 SET m text #1: -ERR": "RESP3 SET m text #1: +OK",

	// The test suites of those libraries need FLUSHALL.
	"RESP2 FLUSHALL #1: -ERR": "RESP2 FLUSHALL #1: +OK",
	"RESP3 FLUSHALL #1: -ERR": "RESP3 FLUSHALL #1: +OK",

	`metric: murmurate_redis_unsupported_commands_total{command="flushall"}`: `metric: murmurate_redis_commands_total{command="flushall"}`,

	// A default of a day refilled idle buckets that have no expiry. A life that is set keeps its meaning.
	`defaults: .redis.max_life = "24h0m0s"`:       `defaults: .redis.max_life = "0s"`,
	`environment: .redis.max_life = "24h0m0s"`:    `environment: .redis.max_life = "0s"`,
	`environment3: .redis.max_life = "24h0m0s"`:   `environment3: .redis.max_life = "0s"`,
	`plans.yaml: .redis.max_life = "24h0m0s"`:     `plans.yaml: .redis.max_life = "0s"`,
	`policies.yaml: .redis.max_life = "24h0m0s"`:  `policies.yaml: .redis.max_life = "0s"`,
	`policies2.yaml: .redis.max_life = "24h0m0s"`: `policies2.yaml: .redis.max_life = "0s"`,
	`settings.yaml: .redis.max_life = "24h0m0s"`:  `settings.yaml: .redis.max_life = "0s"`,
}
