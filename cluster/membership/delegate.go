package membership

import (
	"errors"
	"fmt"
	"net"
	"time"

	"github.com/hashicorp/memberlist"
)

// delegate implements memberlist's Delegate, AliveDelegate and MergeDelegate.
type delegate struct{ m *Membership }

// NodeMeta returns this node's metadata. Options validation ensures that it fits the limit.
func (d delegate) NodeMeta(int) []byte { return d.m.meta() }

// LocalState returns the placement for a push/pull.
func (d delegate) LocalState(bool) []byte { return d.m.State() }

// MergeRemoteState merges the placement of a push/pull. memberlist calls it
// without holding its locks.
func (d delegate) MergeRemoteState(b []byte, _ bool) {
	if err := d.m.Merge(b); err != nil {
		d.m.log.Warn("ignoring a peer's member list", "error", err)
		return
	}
	// memberlist has merged the peer's members by now. If there are none, a load balancer has led
	// this node to itself.
	if d.m.table.size() > 0 {
		d.m.markContacted()
	}
}

// NotifyMsg does nothing. User messages are not used, because memberlist may drop and reorder
// them.
func (d delegate) NotifyMsg([]byte) {}

// GetBroadcasts has nothing to send.
func (d delegate) GetBroadcasts(int, int) [][]byte { return nil }

// NotifyAlive refuses a node that cannot be a member.
func (d delegate) NotifyAlive(n *memberlist.Node) error {
	if n.Name == d.m.table.self {
		return nil
	}
	return d.m.checkCompatible(n)
}

// NotifyMerge refuses to merge with a cluster that contains an incompatible node.
func (d delegate) NotifyMerge(nodes []*memberlist.Node) error {
	for _, n := range nodes {
		if n.State != memberlist.StateAlive || n.Name == d.m.table.self {
			continue
		}
		if err := d.m.checkCompatible(n); err != nil {
			return err
		}
	}
	return nil
}

// refusalPrefix starts every error of checkCompatible, so that gossipLog can recognize it.
const refusalPrefix = "refused the node"

// checkCompatible returns an error, and logs it, if the node cannot be a member of this
// cluster.
func (m *Membership) checkCompatible(n *memberlist.Node) error {
	meta, err := decodeMeta(n.Meta)
	if err == nil {
		err = meta.compatibleWith(n.Name, m.o.Shared)
	}
	if err == nil {
		return nil
	}
	refusal := fmt.Errorf("%s %s: %w", refusalPrefix, net.JoinHostPort(n.Addr.String(), fmt.Sprint(n.Port)), err)
	if errors.Is(err, errOldProtocol) {
		m.lastOld.Store(&oldNode{id: meta.ID, seen: time.Now()})
	}
	if m.refused.allow(n.Addr.String()) {
		m.log.Warn(refusal.Error())
	}
	return refusal
}
