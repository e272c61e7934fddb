package decide

import (
	"math/rand/v2"
	"strings"
	"sync/atomic"
)

// groupNames remembers the names of the inline limits and Envoy rules that get the most checks, because a
// table knows only their groups. Its size is fixed, since callers can make up any number of names.
type groupNames [256]atomic.Pointer[groupName]

type groupName struct {
	group         uint32
	policy, limit string
}

// checksPerRename is about how many checks a group needs to displace another. Two groups that share a
// place would otherwise allocate for each check.
const checksPerRename = 1024

func (names *groupNames) note(group uint32, policyLabel, limit string) {
	place := &names[uint8(group)]
	known := place.Load()
	if known != nil && known.group == group {
		return
	}
	if known == nil || rand.N(checksPerRename) == 0 { //nolint:gosec // it is no secret
		place.Store(&groupName{group, policyLabel, strings.Clone(limit)}) // limit may point into the caller's buffer
	}
}

// GroupName returns the policy label and the name of an inline limit or an Envoy rule. It finds
// only those for which this node has received checks.
func (e *Engine) GroupName(group uint32) (policyLabel, limit string, found bool) {
	known := e.groupNames[uint8(group)].Load()
	if known == nil || known.group != group {
		return "", "", false
	}
	return known.policy, known.limit, true
}
