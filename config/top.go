package config

// Top configures what a node records for GET /v1/top. Both settings can be reloaded.
type Top struct {
	// Enabled counts the busiest and the most denied keys. Default sets it.
	Enabled bool `yaml:"enabled"`
	// RevealKeys keeps those keys in memory and shows them beside their fingerprints.
	RevealKeys bool `yaml:"reveal_keys"`
}
