package replay

import "time"

// Report is the result of a replay. Its JSON form is described in docs/guides/choosing-limits.md#replay-the-logs.
type Report struct {
	Requests int64 `json:"requests"`
	Result
	// Skipped is the number of unreadable lines, and Logs names the input. The caller sets both.
	Skipped int64  `json:"skipped"`
	Logs    []Text `json:"logs"`
	// First and Last are the times of the earliest and the latest request.
	First    time.Time   `json:"first"`
	Last     time.Time   `json:"last"`
	Against  *Comparison `json:"against,omitempty"`
	Timeline Timeline    `json:"timeline"`
	Warnings []Text      `json:"warnings"`
}

// Result is what one configuration did.
type Result struct {
	Admitted int64 `json:"admitted"`
	Denied   int64 `json:"denied"`
	// ShadowDenied is how many admitted requests a shadow policy would have denied.
	ShadowDenied int64 `json:"shadow_denied"`
	// Unmatched is how many admitted requests no policy applied to.
	Unmatched int64 `json:"unmatched"`
	Config    Text  `json:"config"`

	Clients             int64 `json:"clients"`
	ClientsDenied       int64 `json:"clients_denied"`
	ClientsShadowDenied int64 `json:"clients_shadow_denied"`

	Policies  []Policy `json:"policies"`
	Top       []Client `json:"top"`
	TopShadow []Client `json:"top_shadow"`
}

// Policy is what one policy did. Matched is the sum of Admitted, Denied and DeniedByOthers.
// The denials of a shadow policy are those that it would have made.
type Policy struct {
	Name           string `json:"name"`
	Shadow         bool   `json:"shadow"`
	Matched        int64  `json:"matched"`
	Admitted       int64  `json:"admitted"`
	Denied         int64  `json:"denied"`
	DeniedByOthers int64  `json:"denied_by_others"`
	// Exempt is how many of Matched were exempt or had an unlimited key.
	Exempt int64 `json:"exempt"`
	// Blocked and Invalid are the parts of Denied that no limit decided.
	Blocked int64 `json:"blocked"`
	Invalid int64 `json:"invalid"`
	// Covered is how many of Denied matched only cooldown.covers.
	Covered int64 `json:"covered,omitempty"`
	// OverSoftLimit is how many of Admitted left a soft limit exceeded.
	OverSoftLimit int64 `json:"over_soft_limit,omitempty"`
	// Delayed is how many of Admitted a leaky bucket told to wait.
	Delayed       int64   `json:"delayed"`
	MaxDelayMS    int64   `json:"max_delay_ms"`
	ClientsDenied int64   `json:"clients_denied"`
	Limits        []Limit `json:"limits"`
}

// Limit is what one limit did, including its replacements in tiers and overrides.
type Limit struct {
	Name string `json:"name"`
	// Definition describes the policy's own limit, such as "20 requests/day, fixed_window".
	Definition string `json:"definition"`
	// Admitted is how many requests were charged to the limit.
	Admitted int64 `json:"admitted"`
	Denied   int64 `json:"denied"`
}

// Client is a client that was denied.
type Client struct {
	Key      Text  `json:"key"`
	Requests int64 `json:"requests"`
	Denied   int64 `json:"denied"`
	// Changed is how many of Denied the other configuration admitted. Only a Change sets it.
	Changed int64 `json:"changed,omitempty"`
	// Policy is the one that denied the client most often.
	Policy      string    `json:"policy"`
	FirstDenied time.Time `json:"first_denied"`
	LastDenied  time.Time `json:"last_denied"`
}

// Comparison is the result of the other configuration, and what changes in going from it
// to the first.
type Comparison struct {
	Result
	NewlyDenied   Change `json:"newly_denied"`
	NewlyAdmitted Change `json:"newly_admitted"`
}

// Change is what one configuration denies and the other does not.
type Change struct {
	Requests int64 `json:"requests"`
	// Clients counts those of which the other configuration denied no request at all.
	Clients int64 `json:"clients"`
	// Top has the clients with the most of Requests, as the denying configuration saw them.
	Top []Client `json:"top"`
}
