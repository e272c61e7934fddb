package cluster

import (
	"context"
	"log/slog"
	"net/netip"
	"sync/atomic"
	"time"

	"github.com/murmurate/murmurate/internal/cluster/clustertypes"
	"github.com/murmurate/murmurate/internal/cluster/membership"
)

// ErrPlacement means that a placement could not be merged. Nothing was changed.
//
// Deprecated: Use murmurate.Start. A node merges placements itself.
var ErrPlacement = membership.ErrPlacement

// MembershipOptions configures a Membership.
//
// Deprecated: Use murmurate.Options.
type MembershipOptions struct {
	// ID is the stable name of this node, unique in the cluster: 1 to 128
	// letters, digits, '.', '_' or '-'. Required.
	ID string
	// Incarnation orders the boots of one ID. 0 is the wall clock in
	// nanoseconds; in any case it is raised above every incarnation that the
	// cluster has seen of this ID.
	Incarnation uint64
	// Role says whether this node owns partitions. Empty is RoleOwner. A
	// client needs Join.
	Role Role
	// Version is the product version, for people to read. At most 64 bytes.
	Version string
	// GossipAddress is where to listen, TCP and UDP: an IP literal and a
	// port, port 0 for any free one. Required.
	GossipAddress string
	// Advertise is the IP literal, or IP:port, at which others reach
	// GossipAddress. Empty is GossipAddress itself.
	Advertise string
	// PeerAddress is the host:port at which others reach this node's peer
	// port. Required.
	PeerAddress string
	// Join lists where to look for members: host:port, or a host alone whose
	// port is that of GossipAddress. Names are resolved at every attempt.
	// Empty: this is the first node.
	Join []string
	// Label keeps clusters apart. Required, at most 255 bytes.
	Label string
	// GossipKey encrypts gossip: 16, 24 or 32 bytes. Nil: no encryption.
	GossipKey []byte
	// SecondaryGossipKey also decrypts gossip, while GossipKey is rotated. It
	// requires GossipKey. Nil: none.
	SecondaryGossipKey []byte
	// Shared is a hash of what all members must have in common besides Label
	// and GossipKey: the ring's parameters and the identity key. A node with
	// another one never becomes a member.
	Shared uint64
	// ConfigDigest is a hash of what the members should have in common, but need not. It is
	// only compared, for Status. 0: there is none.
	ConfigDigest uint64
	// Connect opens the session to a member. It must not call the Membership
	// before it returns. Required.
	Connect Connect
	// Follow is called with each new View, in order. It must neither block nor call the
	// Membership. It may be nil.
	Follow func(*View)
	// Settled reports whether this node has the counters of its keys, which readiness
	// requires. Nil: always true.
	Settled func() bool
	// Trouble is [Custody.Trouble], for Readiness. Nil: never a problem.
	Trouble func() string
	// Keeps reports whether this node has durable counters that no other has. Nil: never.
	Keeps func() bool
	// Placement is the last state that an earlier run of this node passed to Save. It keeps
	// the members of a cluster that restarts as a whole from taking over each other's keys
	// while they find each other. It is ignored if it is nil or unreadable.
	Placement []byte
	// Save is called with the State after each change, by one goroutine. It may be nil.
	Save func(state []byte)
	// EvictAfter is how long the majority waits for an unreachable member before evicting
	// it, at least a second. 0: DefaultEvictAfter.
	EvictAfter time.Duration
	// Logger receives membership changes and errors. Nil discards them.
	Logger *slog.Logger
	// Transport carries gossip. Nil is TCP and UDP on GossipAddress.
	Transport GossipTransport
	// Resolve looks a seed's name up. Nil is the system's resolver.
	Resolve func(ctx context.Context, host string) ([]netip.Addr, error)
}

// Membership tracks the members of the cluster by gossip, and keeps this node among them. It is
// safe for concurrent use.
//
// Deprecated: Use murmurate.Start, and the node's Members, Readiness, Evict and Drain.
type Membership struct {
	impl *membership.Membership
	view atomic.Pointer[View]
}

// StartMembership listens for gossip, and joins the cluster in the background. A node without
// seeds is a cluster of one at once. A node whose seeds are unreachable becomes one after a moment,
// and keeps trying to join.
//
// The error names the invalid option, or wraps the *net.OpError of a port that cannot be bound.
// [Membership.Failed] reports later failures. ctx bounds only the start: end the membership with
// Leave or Close.
//
// Deprecated: Use murmurate.Start, and the node's Members, Readiness, Evict and Drain.
func StartMembership(ctx context.Context, o MembershipOptions) (*Membership, error) {
	m := new(Membership)
	options := membership.Options{
		ID: o.ID, Incarnation: o.Incarnation, Role: clustertypes.Role(o.Role), Version: o.Version,
		GossipAddress: o.GossipAddress, Advertise: o.Advertise, PeerAddress: o.PeerAddress, Join: o.Join,
		Label: o.Label, GossipKey: o.GossipKey, SecondaryGossipKey: o.SecondaryGossipKey, Shared: o.Shared,
		ConfigDigest: o.ConfigDigest, Settled: o.Settled, Trouble: o.Trouble, Keeps: o.Keeps,
		Placement: o.Placement, Save: o.Save, EvictAfter: o.EvictAfter,
		Logger: o.Logger, Transport: o.Transport, Resolve: o.Resolve,
	}
	options.Follow = func(v *clustertypes.View) {
		view := exportView(v)
		m.view.Store(view)
		if o.Follow != nil {
			o.Follow(view)
		}
	}
	if o.Connect != nil {
		options.Connect = func(to clustertypes.Member) clustertypes.Peer { return &peerAdapter{o.Connect(exportMember(to))} }
	}
	var err error
	m.impl, err = membership.Start(ctx, options)
	if err != nil {
		return nil, err
	}
	return m, nil
}

// View returns the current view of the cluster, never nil.
func (m *Membership) View() *View { return m.view.Load() }

// Digest returns the Epoch of the current View. Nodes with equal results know the same incarnations
// of the same members, and so have the same ring.
func (m *Membership) Digest() uint64 { return m.View().Epoch }

// Members returns the members that are alive or in the ring, including this node, sorted by ID.
// For a member of the ring that gossip has not reported since this node started, only ID,
// Incarnation, Role and State are set.
func (m *Membership) Members() []MemberStatus {
	members := m.impl.Members()
	statuses := make([]MemberStatus, len(members))
	for i, s := range members {
		statuses[i] = MemberStatus{Member: exportMember(s.Member), Reachable: s.Reachable, Placed: s.Placed, Owned: s.Owned}
	}
	return statuses
}

// Readiness reports whether this node should be sent traffic.
func (m *Membership) Readiness() Readiness {
	r := m.impl.Readiness()
	conditions := make([]Condition, len(r.Conditions))
	for i, c := range r.Conditions {
		conditions[i] = Condition(c)
	}
	return Readiness{Ready: r.Ready, Alone: r.Alone, Conditions: conditions}
}

// GossipAddress is where others reach this node's gossip.
func (m *Membership) GossipAddress() netip.AddrPort { return m.impl.GossipAddress() }

// OwnersKnown returns a channel that is closed once this node knows an owner, which may be itself.
// That happens at the first contact, or after three seconds if no seed answers. It stays open if
// the membership fails or leaves before that.
func (m *Membership) OwnersKnown() <-chan struct{} { return m.impl.OwnersKnown() }

// Failed delivers at most one error: why this node cannot stay in the cluster ([ErrDuplicate]).
// The node then owns no keys, and should be closed.
func (m *Membership) Failed() <-chan error { return m.impl.Failed() }

// State encodes the placement that this node knows, for [Membership.Merge] on another.
func (m *Membership) State() []byte { return m.impl.State() }

// Merge applies the newer parts of another node's State, and updates the View. The error is an
// ErrPlacement, or says why no ring could be built; nothing has changed then.
func (m *Membership) Merge(state []byte) error { return m.impl.Merge(state) }

// Renew announces this node again with a higher incarnation.
func (m *Membership) Renew() { m.impl.Renew() }

// Evict removes a member that is gone for good, without waiting for EvictAfter. If the member
// returns after all, it joins again.
//
// The errors are [ErrNoMember], [ErrMemberAlive] and [ErrMinority]. force overrides the last, for
// the survivors of a cluster that has lost its majority. If the others are still running elsewhere,
// both sides then admit every limit in full.
func (m *Membership) Evict(id string, force bool) error { return m.impl.Evict(id, force) }

// Drain takes this node out of the ring. It is then not ready and owns nothing, but still reaches
// the others. Drain returns when the reachable members know, or with ctx's error. It is idempotent.
func (m *Membership) Drain(ctx context.Context) error { return m.impl.Drain(ctx) }

// Leave drains, announces that this node has left, and ends the membership. It waits until the
// reachable members know. If ctx ends first, it still ends the membership, and returns ctx's
// error. It is idempotent.
func (m *Membership) Leave(ctx context.Context) error { return m.impl.Leave(ctx) }

// Close ends the membership without telling the others, as a crash would, so they keep this node
// in the ring. It is idempotent, and safe after Leave.
func (m *Membership) Close() { m.impl.Close() }

func exportMember(m clustertypes.Member) Member {
	return Member{ID: m.ID, Incarnation: m.Incarnation, Address: m.Address, Role: Role(m.Role), State: State(m.State), Version: m.Version}
}
