package transport

import "fmt"

// Identity describes a node to its peer when a connection opens.
type Identity struct {
	// ID is the stable name of the node, 1 to 255 bytes, unique in the cluster.
	ID string
	// Incarnation increases with each start of the node. A node uses ID and Incarnation to
	// detect a connection to itself.
	Incarnation uint64
	// Cluster is a hash of the settings that all nodes must share: label, ring and identity key.
	// Nodes with different hashes refuse each other.
	Cluster uint64
	// Version is the product version, at most 255 bytes. It is only displayed.
	Version string
}

// reason is the cause of a refused connection. The values are part of the protocol: new reasons
// are only appended.
type reason uint8

const (
	reasonVersion reason = 1 + iota
	reasonCluster
	reasonSelf
	reasonOtherPeer
	reasonTLS
	reasonPlain
)

// refusal is the error of a handshake that one of the two nodes declined.
type refusal struct {
	reason reason
	detail string
	remote bool // the other node declined
}

// upgradeAdvice is for the operator of a node of release 0.6 or earlier.
const upgradeAdvice = "stop every such node and then upgrade it, or take the cluster through release 0.7; see docs/upgrading.md#if-old-and-new-nodes-run-together"

func (r *refusal) Error() string {
	if !r.remote {
		return r.detail
	}
	text := "the peer refused the connection: " + r.detail
	if r.reason == reasonVersion {
		// An old peer refuses before it sends its own hello, and cannot know how to upgrade.
		text += "; if it runs release 0.4 or earlier, " + upgradeAdvice
	}
	return text
}

// Incompatible reports whether the two nodes share no protocol version. A node looks for this
// method on the result of [Client.LastError].
func (r *refusal) Incompatible() bool { return r.reason == reasonVersion }

// checkHello returns a refusal if the node that sent h may not talk to self, or else nil. wanted
// is the ID that self expects to reach, or empty for any.
func checkHello(self Identity, h *hello, wanted string) *refusal {
	switch {
	case h.max < minProtocol:
		return versionRefusal(self, h, "these versions cannot run together, so "+upgradeAdvice)
	case h.min > maxProtocol:
		return versionRefusal(self, h, "run versions of the product that are closer together")
	case h.Cluster != self.Cluster:
		return &refusal{reason: reasonCluster, detail: fmt.Sprintf(
			"%q belongs to another cluster than %q: label, identity key and protocol constants must be the same on all nodes", h.ID, self.ID)}
	case h.ID == self.ID && h.Incarnation == self.Incarnation:
		// Another node with this ID is not refused: a joining node needs its reply to learn that
		// the ID is taken.
		return &refusal{reason: reasonSelf, detail: fmt.Sprintf(
			"%q dialled itself: another member has this node's address, or had it before", self.ID)}
	case wanted != "" && h.ID != wanted:
		return &refusal{reason: reasonOtherPeer, detail: fmt.Sprintf(
			"the address of %q belongs to %q now", wanted, h.ID)}
	case h.wanted != "" && h.wanted != self.ID:
		return &refusal{reason: reasonOtherPeer, detail: fmt.Sprintf(
			"%q was looking for %q, but this address belongs to %q now", h.ID, h.wanted, self.ID)}
	}
	return nil
}

// versionRefusal refuses the node that sent h, because it shares no protocol version with self.
func versionRefusal(self Identity, h *hello, remedy string) *refusal {
	return &refusal{reason: reasonVersion, detail: fmt.Sprintf(
		"no common protocol version: %q (version %q) speaks %d to %d, %q (version %q) speaks %d to %d; %s",
		h.ID, h.Version, h.min, h.max, self.ID, self.Version, minProtocol, maxProtocol, remedy)}
}
