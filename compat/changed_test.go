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
}
