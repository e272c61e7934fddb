package topkeys

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/murmurate/murmurate/policy"
)

// The bounds and defaults of a Query.
const (
	DefaultLimit = 20
	MaxLimit     = 100

	MinWindow     = sliceLength
	DefaultWindow = 5 * time.Minute
	MaxWindow     = time.Hour
)

// Query selects what a Report lists.
type Query struct {
	// Policy, if not empty, lists only the keys of that policy.
	Policy string
	// Limit is the most keys in each list, 1 to MaxLimit.
	Limit int
	// Window is how far back to count, MinWindow to MaxWindow. Up to a minute more is included.
	Window time.Duration
	// Scope, if not nil, leaves out the keys and totals of all other policies.
	Scope *policy.Scope
}

// selection returns the Check.Policy and the Check.InlineName of the keys to list. Empty means any.
func (q *Query) selection() (label, inlineName string) {
	if name, isInline := strings.CutPrefix(q.Policy, policy.InlinePrefix); isInline {
		return policy.InlineName, name
	}
	return q.Policy, ""
}

// Report is the response of GET /v1/top.
type Report struct {
	WindowMillis int64 `json:"window_ms"`
	// RevealKeys is the setting of the node that made the report.
	RevealKeys bool `json:"reveal_keys"`
	// Nodes is the number of members whose checks are counted, and Missing names the others.
	Nodes   int       `json:"nodes"`
	Missing []Missing `json:"missing"`
	Busiest List      `json:"busiest"`
	Denied  List      `json:"denied"`
}

// Missing is a member whose checks are not in a Report.
type Missing struct {
	Node   string `json:"node"`
	Reason Reason `json:"reason"`
}

// Reason says why a member is missing.
type Reason string

// The reasons.
const (
	Unreachable Reason = "unreachable" // it is down, or gave no valid answer in time
	Unsupported Reason = "unsupported" // it is still starting, or is embedded without package server
	Disabled    Reason = "disabled"    // it records nothing
)

// List ranks keys by their checks or by their denials.
type List struct {
	// Total counts all keys of all policies, whatever the Query selects. Within a scope, it is the sum of
	// the keys that the members have reported, and so may be too low.
	Total uint64 `json:"total"`
	// MaxUnlisted is the highest count that a selected key outside Keys can have.
	MaxUnlisted uint64 `json:"max_unlisted"`
	Keys        []Key  `json:"keys"`
}

// Key is one row of a List. Its true count is between Count and Count+Error.
type Key struct {
	Policy      string `json:"policy"`
	InlineName  string `json:"inline_name,omitempty"`
	Fingerprint string `json:"fingerprint"`
	// Key is untrusted text. It is empty unless keys are revealed.
	Key          string `json:"key,omitempty"`
	KeyTruncated bool   `json:"key_truncated,omitempty"`
	Count        uint64 `json:"count"`
	Error        uint64 `json:"error"`

	// The remaining fields are set only for denials. Limit and Blocked describe the last one.
	Limit   string `json:"limit,omitempty"`
	Blocked bool   `json:"blocked,omitempty"`
	Shadow  bool   `json:"shadow,omitempty"`
	// FirstDenied is the earliest denial that is remembered, which may precede the window.
	FirstDenied time.Time `json:"first_denied,omitzero"`
	LastDenied  time.Time `json:"last_denied,omitzero"`
}

// list merges the summaries of the nodes into the list that q asks for.
func list(parts []*summary, q Query, denials bool) List {
	label, inlineName := q.selection()
	sum := merge(parts, label)
	if q.Scope != nil {
		sum.confine(q.Scope)
	}
	if inlineName != "" {
		sum.Entries = slices.DeleteFunc(sum.Entries, func(e entry) bool { return e.InlineName != inlineName })
	}
	sum.trim(q.Limit, 0)
	l := List{Total: sum.Total, MaxUnlisted: sum.Floor, Keys: make([]Key, len(sum.Entries))}
	for _, floor := range sum.Floors {
		l.MaxUnlisted = max(l.MaxUnlisted, floor)
	}
	for i, e := range sum.Entries {
		k := &l.Keys[i]
		*k = Key{
			Policy: e.Policy, InlineName: e.InlineName, Fingerprint: e.Fingerprint.String(),
			Key: e.Key, KeyTruncated: e.Truncated, Count: e.Count, Error: e.Error,
		}
		if denials {
			k.Limit = e.Limit
			k.Blocked = e.Limit == ""
			k.Shadow = e.Shadow
			k.FirstDenied = time.Unix(e.First, 0).UTC()
			k.LastDenied = time.Unix(e.Last, 0).UTC()
		}
	}
	return l
}

// confine removes the keys and floors of the policies outside scope.
func (s *summary) confine(scope *policy.Scope) {
	s.Entries = slices.DeleteFunc(s.Entries, func(e entry) bool {
		if e.Policy == policy.InlineName {
			return !scope.HasInline(cmp.Or(e.InlineName, policy.InlineName))
		}
		return !scope.Has(e.Policy)
	})
	s.Total = 0
	listed := make(map[string]bool)
	for i := range s.Entries {
		s.Total += s.Entries[i].Count
		listed[s.Entries[i].Policy] = true
	}
	maps.DeleteFunc(s.Floors, func(name string, _ uint64) bool { return !listed[name] && !scope.Has(name) })
}
