package doctor

// The levels of a finding.
const (
	// Warning marks something that is unsafe or failing.
	Warning = "warning"
	// Note marks something that a sound cluster may have on purpose.
	Note = "note"
)

// Finding is one problem, with its fix. Its JSON travels between nodes.
type Finding struct {
	// Level is "warning", or "note" for something that a sound cluster may have on purpose.
	Level string `json:"level"`
	// Check names the rule or the readiness condition, such as "secret" or "peers".
	Check string `json:"check"`
	// Nodes are the members that have the problem. It is empty for a problem of the whole cluster.
	Nodes []string `json:"nodes,omitempty"`
	// Setting is the path of the setting that causes the problem, if there is one.
	Setting string `json:"setting,omitempty"`
	Problem string `json:"problem"`
	Fix     string `json:"fix"`
}
