package policy

// ClearedUsage is durable or billed usage that a reset has deleted, because [Target.Limit] named its limit.
// It is read just before the reset, so it lacks the checks that came in between.
type ClearedUsage struct {
	// Name is that of the limit within its policy.
	Name string `json:"name"`
	// Unit is as in a decision, such as requests or micro-usd.
	Unit string `json:"unit"`
	// Used includes any excess. For a money limit it is an [Amount].
	Used int64 `json:"used"`
}
