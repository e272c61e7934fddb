package doctor

import "cmp"

// conditionFixes says what to do about each readiness condition.
var conditionFixes = map[string]string{
	"joined":      "unless the node is starting or stopping, check cluster.join and cluster.secret, and open the gossip and peer ports between the nodes",
	"settled":     "wait if a node has just started or stopped; otherwise see docs/troubleshooting.md#nodes-do-not-join, docs/troubleshooting.md#a-node-has-no-majority, or docs/reference/failures.md#a-missing-volume",
	"peers":       "start those nodes, repair the network, or upgrade those that are too old; if one is gone for good, run `murmurate members evict NAME`",
	"setup":       "correct the node and restart it before you go on with a rollout; see docs/troubleshooting.md#a-node-is-not-ready",
	"deadline":    "check the CPU limits of those nodes; see docs/troubleshooting.md#checks-are-slow",
	"clock":       "if a system clock is wrong, synchronize it with NTP; if all are right, stop all nodes and then start them; see docs/troubleshooting.md#a-clock-is-wrong",
	"table":       "give the node more memory, or add nodes; see docs/troubleshooting.md#a-node-is-full",
	"data_dir":    "free space or repair the disk; see docs/troubleshooting.md#a-disk-is-failing",
	"config":      "run `murmurate config validate` and `murmurate config diff` on the node, and correct the errors before it restarts",
	"draining":    "wait until the node has stopped",
	"envoy_rules": "check grpc.domains_dir, or the server in grpc.xds.address",
}

// Condition returns the finding for a readiness condition that has failed.
func Condition(name, detail string) Finding {
	return Finding{
		Level: Warning, Check: name,
		Problem: cmp.Or(detail, "the node is not "+name),
		Fix:     cmp.Or(conditionFixes[name], "see docs/troubleshooting.md"),
	}
}
