package observe

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/murmurate/murmurate"
)

var (
	statusDescs descriptions

	readyDesc       = statusDescs.add("murmurate_ready", "1 while this node is ready for traffic.")
	majorityDesc    = statusDescs.add("murmurate_cluster_majority", "1 while this node is in contact with a majority of the owners.")
	unreachableDesc = statusDescs.add("murmurate_cluster_unreachable_members",
		"Owners that this node cannot reach, and that have neither left nor been evicted.")
	lostDesc = statusDescs.add("murmurate_cluster_members_lost_total",
		"Times that an owner became unreachable, or restarted without leaving.")
	mismatchDesc = statusDescs.add("murmurate_cluster_config_mismatch_members", "Other live members whose policies differ from this node's.")
	skewDesc     = statusDescs.add("murmurate_clock_skew_seconds", "Largest difference between this node's wall clock and a peer's, or its time for windows.")
	onShareDesc  = statusDescs.add("murmurate_running_on_share",
		"1 while this node is cut off from the majority, or has decided a check from its share of a limit in the last 10 seconds.")
	pendingUsageDesc = statusDescs.add("murmurate_pending_usage_keys",
		"Keys with usage that was admitted from a share and is not yet charged to their owners.")
	lagDesc = statusDescs.add("murmurate_replication_lag_seconds",
		"Age of the oldest change that is queued for a standby and not acknowledged.")
	unsyncedDesc = statusDescs.add("murmurate_unsynced_partitions", "Partitions of this node whose standby has no current copy.")
	handoffsDesc = statusDescs.add("murmurate_handoffs_total", "Partitions that were handed to this node (in) and by it (out).", "direction")
	pendingDesc  = statusDescs.add("murmurate_handoff_pending_partitions",
		"Partitions that this node has yet to receive (in) or hand off (out).", "direction")
	queueWaitingDesc = statusDescs.add("murmurate_queue_waiting_checks", "Checks that wait to start because the node is overloaded.")
	queueRefusedDesc = statusDescs.add("murmurate_queue_refused_checks_total", "Checks that gave up waiting to start.")
	diskErrorsDesc   = statusDescs.add("murmurate_disk_errors_total", "Failed writes to the data directory.")
	diskFailingDesc  = statusDescs.add("murmurate_disk_failing",
		"1 if the last write to the data directory failed, its file was removed or has another identity key, or a recent write was too slow for a check.")
	fillDesc    = statusDescs.add("murmurate_table_fill_ratio", "Counters in a table divided by limiter.max_keys; 1 is full. For non_policy, divided by the half that is not reserved for policies.", "table")
	maxKeysDesc = statusDescs.add("murmurate_table_max_keys", "The number of counters that each table can hold.")
	expiryDesc  = statusDescs.add("murmurate_certificate_expiry_timestamp_seconds", "When a certificate in use expires, in Unix time.", "certificate")
)

// status collects what Options.Status, PolicyKeys, HTTPCertificates and GRPCClientCA return. Each may be nil.
type status struct {
	node             func() murmurate.Status
	policyKeys       func() int
	httpCertificates func() (cert, clientCA time.Time)
	grpcClientCA     func() time.Time
}

// Describe implements prometheus.Collector.
func (status) Describe(ch chan<- *prometheus.Desc) { statusDescs.describe(ch) }

// Collect implements prometheus.Collector.
func (c status) Collect(ch chan<- prometheus.Metric) {
	if c.node != nil {
		c.collectNode(ch, new(c.node()))
	}
	if c.httpCertificates != nil {
		cert, clientCA := c.httpCertificates()
		collectExpiry(ch, "http", cert)
		collectExpiry(ch, "http_client_ca", clientCA)
	}
	if c.grpcClientCA != nil {
		collectExpiry(ch, "grpc_client_ca", c.grpcClientCA())
	}
}

func (c status) collectNode(ch sink, s *murmurate.Status) {
	ch.flag(readyDesc, s.Ready)
	ch.flag(majorityDesc, s.Majority)
	ch.gauge(unreachableDesc, float64(s.UnreachableMembers))
	ch.counter(lostDesc, s.MembersLost)
	ch.gauge(mismatchDesc, float64(s.ConfigMismatches))
	ch.gauge(skewDesc, s.ClockSkew.Seconds())
	ch.flag(onShareDesc, s.OnShare)
	ch.gauge(pendingUsageDesc, float64(s.PendingUsage))
	ch.gauge(lagDesc, s.ReplicationLag.Seconds())
	ch.gauge(unsyncedDesc, float64(s.UnsyncedPartitions))
	ch.counter(handoffsDesc, s.HandoffsIn, "in")
	ch.counter(handoffsDesc, s.HandoffsOut, "out")
	ch.gauge(pendingDesc, float64(s.PendingIn), "in")
	ch.gauge(pendingDesc, float64(s.PendingOut), "out")
	ch.gauge(queueWaitingDesc, float64(s.WaitingChecks))
	ch.counter(queueRefusedDesc, s.RefusedChecks)
	ch.counter(diskErrorsDesc, s.DiskErrors)
	ch.flag(diskFailingDesc, s.DiskFailing)
	capacity := float64(max(s.MaxKeys, 1))
	ch.gauge(fillDesc, float64(s.OwnedKeys)/capacity, "owned")
	ch.gauge(fillDesc, float64(s.ReplicaKeys)/capacity, "replicas")
	ch.gauge(fillDesc, float64(s.ShareKeys)/capacity, "shares")
	ch.gauge(fillDesc, c.nonPolicyFill(s), "non_policy")
	ch.gauge(maxKeysDesc, float64(s.MaxKeys))
	collectExpiry(ch, "peer", s.PeerCertificateExpiry)
	collectExpiry(ch, "peer_ca", s.PeerCAExpiry)
}

func collectExpiry(ch sink, certificate string, expiry time.Time) {
	if !expiry.IsZero() {
		ch.gauge(expiryDesc, float64(expiry.Unix()), certificate)
	}
}

// nonPolicyFill returns how full the part of the owned table is that inline limits, Redis and
// Envoy may use: 1 if one of them has no room. It is 0 if they may use all that is free.
func (c status) nonPolicyFill(s *murmurate.Status) float64 {
	if s.NonPolicyRoom >= s.MaxKeys-s.OwnedKeys {
		return 0
	}
	entries := s.OwnedKeys
	if c.policyKeys != nil {
		entries -= c.policyKeys()
	}
	// Missing room is not always in use: the first Redis key, say, reserves an eighth of the half for Redis.
	half := s.MaxKeys - s.MaxKeys/2
	used := min(half-s.NonPolicyRoom, entries)
	if used <= 0 {
		return 0
	}
	return float64(used) / float64(used+s.NonPolicyRoom)
}
