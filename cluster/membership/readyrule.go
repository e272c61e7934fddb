package membership

import (
	"fmt"
	"strings"
	"time"
)

// Bounds of the wait for readiness.
const (
	// peerTimeout bounds the wait for missing peers, from the node's start. Kubernetes commonly caches
	// DNS answers for 30 s. The start periods of the image, Compose and the chart must be longer.
	peerTimeout = 45 * time.Second
	// settleTimeout bounds the wait for this node's counters and for a first session.
	settleTimeout = 10 * time.Second
)

// startFacts is what a node that is not ready yet knows about itself and its cluster.
type startFacts struct {
	// running is the time since the node started.
	running time.Duration
	// active is set once the node is an active member, and activeFor is the time since then.
	active    bool
	activeFor time.Duration
	// fault describes an operator's mistake or a blocked port, which no amount of waiting excuses.
	fault string

	// doubtfulNames are the host names in Options.Join whose latest answer did not lead to this node.
	doubtfulNames []string
	// seesOwner is set if gossip lists another owner.
	seesOwner bool
	// missingMembers are the members that the data directory names, and without which quotas are refused.
	missingMembers []string
	// awaitsSeeds is set if the node refuses quotas because it is new, and has met no listed node.
	awaitsSeeds bool
	// foundFor is the time since missingPeers last returned a reason, and at most activeFor.
	foundFor time.Duration

	// settled is set if the node is in one cluster with the owners that it sees, and has the counters of its keys.
	settled bool
	// contacted is set once it has exchanged state with another node.
	contacted bool
	// steadyView is set if the members have been the same for settledTicks.
	steadyView bool
	// reachesSome and reachesAll describe its sessions to the other live owners.
	reachesSome, reachesAll bool
}

// waitsFor says why the node is not ready, or returns "" if it is.
func (f startFacts) waitsFor() string {
	if f.fault != "" {
		return f.fault
	}
	if !f.active {
		return "joining"
	}

	// Peers that are found late still need time to merge their counters with this node's.
	settlingFor := f.foundFor
	if missing := f.missingPeers(); missing != "" {
		if f.running < peerTimeout {
			return missing
		}
		settlingFor = f.activeFor
	}

	switch {
	case settlingFor >= settleTimeout:
		return ""
	case !f.settled:
		return "waiting for the counters of this node's keys"
	case !f.contacted:
		return ""
	case f.activeFor >= viewTimeout && f.reachesSome:
		// In a rollout the view keeps changing, and lists members that have exited.
		return ""
	case !f.reachesAll:
		return "waiting for connections to the other owners"
	case !f.steadyView:
		return "waiting for the view of the cluster to stay the same"
	}
	return ""
}

// missingPeers describes the evidence that the node has not found its whole cluster, or returns "".
func (f startFacts) missingPeers() string {
	var awaited string
	switch {
	case len(f.missingMembers) > 0:
		awaited = "members that may have counts on their disks: " + strings.Join(f.missingMembers, ", ")
	case len(f.doubtfulNames) > 0 && !f.seesOwner:
		// DNS may have cached the answer before the other nodes started. An answer that lists this
		// node is newer than the node's start, so it also lists every node that started earlier.
		awaited = "DNS to list this node or a running one: " + strings.Join(f.doubtfulNames, ", ")
	case f.awaitsSeeds && f.seesOwner:
		// At a first install, the other nodes can find this one before its own lookup lists them.
		awaited = "another node in cluster.join"
	default:
		return ""
	}
	return fmt.Sprintf("waiting at most %v for %s", peerTimeout, awaited)
}
