package doctor

import "fmt"

// Memory compares the size of a node's tables with its memory.
type Memory struct {
	MaxKeys, KeysThatFit int64
	// Limited is set if the runtime or the container has a memory limit.
	Limited bool
}

// Findings reports whether a flood of keys could exhaust the memory.
func (m Memory) Findings() []Finding {
	const setLimit = "set a memory limit on the container or service, or GOMEMLIMIT"
	if m.MaxKeys > m.KeysThatFit {
		other := "give the node more memory"
		if !m.Limited {
			other = "leave it unset and " + setLimit
		}
		return []Finding{{
			Level: Warning, Check: "memory", Setting: "limiter.max_keys",
			Problem: fmt.Sprintf("the node may hold %d counters but has memory for %d, so a flood of keys can get it killed", m.MaxKeys, m.KeysThatFit),
			Fix:     fmt.Sprintf("set limiter.max_keys (Options.MaxKeys in Go) to at most %d, or %s", m.KeysThatFit, other),
		}}
	}
	if !m.Limited {
		return []Finding{{
			Level: Note, Check: "memory",
			Problem: fmt.Sprintf("there is no memory limit, so the node can grow until it holds %d counters", m.MaxKeys),
			Fix:     "if other programs need the machine's memory, " + setLimit,
		}}
	}
	return nil
}
