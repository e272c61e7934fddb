package dashboard

// Report is the whole cluster as one node sees it. Times are Unix milliseconds. It has no
// keys or fingerprints.
type Report struct {
	Now  int64  `json:"now"`
	Self string `json:"self"`
	// Demo is set if /ui/api/demo exists.
	Demo bool `json:"demo"`
	// Problems say in plain words how the cluster is degraded, the worst first.
	Problems []Problem `json:"problems"`
	// Start and StepMillis place the elements of every series: element i covers the step that
	// begins at Start + i*StepMillis. All series of a report have the same length, and end with
	// the last step that is complete.
	Start      int64 `json:"start"`
	StepMillis int64 `json:"step_ms"`
	// Total counts each check once, however many policies applied to it.
	Total   Series  `json:"total"`
	Latency Latency `json:"latency"`
	// Policies has the selected ones, and those that were used although this node does not configure them.
	Policies []Policy `json:"policies"`
	// Denials divides the denied checks of Total, and those denied in shadow, by their cause. The largest come first.
	Denials []Denials `json:"denials"`
	Members []Member  `json:"members"`
	// Events are the most recent first.
	Events []Event `json:"events"`
}

// Problem is one way in which the cluster is degraded.
type Problem struct {
	// Severity is "warning" or "critical".
	Severity string `json:"severity"`
	// Summary says what is wrong, and Detail what it means for limits and what to do.
	Summary string `json:"summary"`
	Detail  string `json:"detail"`
}

// Series has counts for each step. A step that no node recorded is null.
type Series struct {
	// Admitted includes ShadowDenied.
	Admitted     []*uint64 `json:"admitted"`
	Denied       []*uint64 `json:"denied"`
	ShadowDenied []*uint64 `json:"shadow_denied"`
	// Errors are checks that were refused because they could not be decided.
	Errors []*uint64 `json:"errors"`
}

// Latency has percentiles of the time to decide a check, in microseconds, for each step. A
// step without checks is null.
type Latency struct {
	P50 []*float64 `json:"p50_us"`
	P99 []*float64 `json:"p99_us"`
	// WindowP50 and WindowP99 are those of all checks in the report's window.
	WindowP50 *float64 `json:"window_p50_us"`
	WindowP99 *float64 `json:"window_p99_us"`
}

// Policy is the use of one policy during the report's window.
type Policy struct {
	Name   string `json:"name"`
	Shadow bool   `json:"shadow"`
	// Series is empty unless the policy is selected.
	Series Series `json:"series,omitzero"`
	// Limits has the denials, real or in shadow, of each limit.
	Limits []Limit `json:"limits"`

	isConfigured, wasUsed bool
}

// Limit is the denials of one limit during the report's window.
type Limit struct {
	Name   string `json:"name"`
	Denied uint64 `json:"denied"`
}

// Denials is the checks that one cause has denied during the report's window.
type Denials struct {
	// Policy is empty if the cause is not known, because a node of release 0.7 has denied the checks.
	Policy string `json:"policy"`
	// Limit has denied the checks longest. It is empty for a block, a pause and a one-line limit.
	Limit string `json:"limit"`
	// Reason is "blocked", "paused" or empty.
	Reason string `json:"reason,omitempty"`
	Shadow bool   `json:"shadow"`
	Checks uint64 `json:"checks"`
}

// Member is one node. A member that is down stays listed until it is evicted or has left.
type Member struct {
	ID      string `json:"id"`
	Address string `json:"address"`
	Zone    string `json:"zone"`
	Role    string `json:"role"`
	Version string `json:"version"`
	// State is "joining", "active", "leaving" or "down".
	State string `json:"state"`
	// Owned is its share of all keys, 0 to 1.
	Owned float64 `json:"owned"`
	// ServedBy has, for a member that is down, the shares of all keys that others report to
	// have taken over from it, by their ID.
	ServedBy map[string]float64 `json:"served_by,omitempty"`
	// Reporting is false if the fields below are unknown.
	Reporting       bool    `json:"reporting"`
	Started         int64   `json:"started"`
	Keys            int     `json:"keys"`
	ChecksPerSecond float64 `json:"checks_per_second"`
	// Listeners names its optional listeners: "redis" and "grpc".
	Listeners []string `json:"listeners,omitempty"`
	// The partitions that it has received and handed off, and those that it has yet to.
	HandoffsIn  uint64 `json:"handoffs_in"`
	HandoffsOut uint64 `json:"handoffs_out"`
	PendingIn   int    `json:"pending_in"`
	PendingOut  int    `json:"pending_out"`
}

// Event is something that happened to the cluster.
type Event struct {
	Time int64 `json:"time"`
	// Severity is "info", "warning" or "critical".
	Severity string `json:"severity"`
	// Member is the node that it is about, if any.
	Member  string `json:"member"`
	Message string `json:"message"`
}
