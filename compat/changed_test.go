package compat

// changedFacts maps each recorded fact that was changed on purpose to the fact that must hold instead.
// Each entry needs a comment with the reason, and a row on the upgrade page.
var changedFacts = map[string]string{
	// 5m now means five minutes, so config print shows the default as 0s.
	`billing.yaml: .cluster.evict_after = "5m0s"`:   `billing.yaml: .cluster.evict_after = "0s"`,
	`defaults: .cluster.evict_after = "5m0s"`:       `defaults: .cluster.evict_after = "0s"`,
	`environment2: .cluster.evict_after = "5m0s"`:   `environment2: .cluster.evict_after = "0s"`,
	`environment3: .cluster.evict_after = "5m0s"`:   `environment3: .cluster.evict_after = "0s"`,
	`environment4: .cluster.evict_after = "5m0s"`:   `environment4: .cluster.evict_after = "0s"`,
	`invoices.yaml: .cluster.evict_after = "5m0s"`:  `invoices.yaml: .cluster.evict_after = "0s"`,
	`plans.yaml: .cluster.evict_after = "5m0s"`:     `plans.yaml: .cluster.evict_after = "0s"`,
	`policies.yaml: .cluster.evict_after = "5m0s"`:  `policies.yaml: .cluster.evict_after = "0s"`,
	`policies2.yaml: .cluster.evict_after = "5m0s"`: `policies2.yaml: .cluster.evict_after = "0s"`,
	`protect.yaml: .cluster.evict_after = "5m0s"`:   `protect.yaml: .cluster.evict_after = "0s"`,
}
