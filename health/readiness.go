package health

// Readiness reports whether a node should receive traffic, and if not, why. A ready node stays
// ready until it leaves, so that slow or lost peers do not take more nodes out of service.
type Readiness struct {
	// Ready is set when the node has taken its place and knows its cluster, or has
	// waited 45 s for missing peers.
	Ready bool
	// Alone is set if the node has tried its seeds, and knows no other owner.
	Alone bool
	// Conditions are in a fixed order.
	Conditions []Condition
}

// Condition is one health check of a Readiness.
type Condition struct {
	// Name is "joined", "settled" or "peers". A node with a data directory also has "data_dir".
	// Four more appear only while there is a problem: "deadline" if forwarded checks are late,
	// "clock" if a wall clock is wrong, "table" if a table of counters is full, and "setup" if
	// peers reject a changed label or secret, or the node runs on a copy of another's data directory.
	Name string `json:"name"`
	// OK is set if the check passed. Only "joined", "setup" and "settled" affect Ready, and "settled"
	// only until the node has been ready once.
	OK bool `json:"ok"`
	// Detail explains the condition to a person. It may be empty.
	Detail string `json:"detail,omitempty"`
}
