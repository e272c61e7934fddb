package ownership

import (
	"slices"

	"github.com/murmurate/murmurate/internal/timing"
)

// After a network split, the peers come back one by one, so a quorum forms before the last ones are there.
// They must not be removed for that. Their standbys lack what they admitted as the split began, and
// would admit it again.

// expectRedials is called when the node regains a quorum, while quorumChanged is still when it lost that.
func (g *group) expectRedials() {
	if g.healedAt <= g.quorumChanged {
		return // new processes have made the quorum, so no split has ended
	}

	// Both TCP and the transport retry less often as an outage goes on.
	outage := g.now - g.quorumChanged
	wait := min(2*outage, timing.Redial)
	// A new quorum can be lost again for a moment. That must not shorten the wait after the long outage.
	g.redialsEnd = max(g.redialsEnd, g.now+wait)
}

// awaitsReconnects reports whether the quorum is too new to end the epoch.
func (g *group) awaitsReconnects() bool {
	switch {
	case !g.passed(g.quorumChanged + g.lease().reconnect()):
		return true
	case g.passed(g.redialsEnd):
		return false
	case g.anyVoter(g.missesRunningVoter):
		return true
	default:
		g.redialsEnd = 0 // a voter that falls silent from now on has failed
		return false
	}
}

// missesRunningVoter reports whether a voter with health h does not hear another that may be running.
func (g *group) missesRunningVoter(_ *Member, h *Health) bool {
	mayRun := func(id ID) bool { return !g.knownDead(id) && !g.exited(id) }
	return slices.ContainsFunc(h.Silent, mayRun)
}
