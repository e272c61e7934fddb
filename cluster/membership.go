package cluster

import (
	"context"
	"log/slog"
	"net/netip"
	"sync/atomic"
	"time"

	"github.com/hashicorp/memberlist"

	"github.com/murmurate/murmurate/internal/cluster/base"
	"github.com/murmurate/murmurate/internal/cluster/membership"
)

// DefaultEvictAfter is how long a member may be out of reach before the others
// take its place away.
const DefaultEvictAfter = 5 * time.Minute

// ErrDuplicate is the failure of a node whose id belongs to another live node.
var ErrDuplicate = membership.ErrDuplicate

// ErrPlacement is every placement that cannot be merged. Nothing was changed.
var ErrPlacement = membership.ErrPlacement

// Why [Membership.Evict] refuses.
var (
	// ErrNoMember: no member with this id has a place.
	ErrNoMember = membership.ErrNoMember
	// ErrMemberAlive: the member is within reach, and would be back at once.
	ErrMemberAlive = membership.ErrMemberAlive
	// ErrMinority: this node does not reach a majority of the members, so it
	// may well be the one that is cut off.
	ErrMinority = membership.ErrMinority
)

// GossipTransport carries gossip: packets that may get lost, and streams. It
// serves one membership, which shuts it down.
type GossipTransport = memberlist.Transport

// MembershipOptions configures a Membership.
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
	// Follow is given every new View, one after the other. It must neither block
	// nor call the Membership. Nil: nobody is.
	Follow func(*View)
	// Settled reports whether this node has the counters of its keys, which it
	// must before it is ready. Nil: it has.
	Settled func() bool
	// Trouble says why not every key is counted where it should be, empty if all is
	// well. Nil: it always is.
	Trouble func() string
	// Keeps reports whether this node has durable counters that no other one has. Nil:
	// it has none.
	Keeps func() bool
	// Placement is the State that Save was given last by an earlier run of this
	// node: whose places it then knew. So the members of a cluster that is
	// restarted as a whole do not take over each other's keys while they find
	// each other. Nil: nothing is known. One that cannot be read is left out.
	Placement []byte
	// Save is given the State whenever it has changed, by one goroutine. Nil:
	// nobody keeps it.
	Save func(state []byte)
	// EvictAfter is how long a member may be out of reach of the majority
	// before its place is taken away: from a second on. 0 is DefaultEvictAfter.
	EvictAfter time.Duration
	// Logger receives what happens to the membership. Nil discards it.
	Logger *slog.Logger
	// Transport carries gossip. Nil is TCP and UDP on GossipAddress.
	Transport GossipTransport
	// Resolve looks a seed's name up. Nil is the system's resolver.
	Resolve func(ctx context.Context, host string) ([]netip.Addr, error)
}

// Membership knows who is in the cluster and keeps this node in it. It is
// safe for concurrent use.
type Membership struct {
	impl *membership.Membership
	view atomic.Pointer[View]
}

// StartMembership listens for gossip, and joins the cluster in the
// background. A node without anybody to join is a cluster of one at once;
// a node whose seeds are out of reach becomes one after a moment, and joins
// later by itself.
//
// The error says which setting is at fault; a port that cannot be bound
// wraps a *net.OpError. What goes wrong later is reported by
// [Membership.Failed]. ctx bounds the start only: the caller ends the
// membership with Leave or Close.
func StartMembership(ctx context.Context, o MembershipOptions) (*Membership, error) {
	m := new(Membership)
	options := membership.Options{
		ID: o.ID, Incarnation: o.Incarnation, Role: base.Role(o.Role), Version: o.Version,
		GossipAddress: o.GossipAddress, Advertise: o.Advertise, PeerAddress: o.PeerAddress, Join: o.Join,
		Label: o.Label, GossipKey: o.GossipKey, SecondaryGossipKey: o.SecondaryGossipKey, Shared: o.Shared,
		ConfigDigest: o.ConfigDigest, Settled: o.Settled, Trouble: o.Trouble, Keeps: o.Keeps,
		Placement: o.Placement, Save: o.Save, EvictAfter: o.EvictAfter,
		Logger: o.Logger, Transport: o.Transport, Resolve: o.Resolve,
	}
	options.Follow = func(v *base.View) {
		view := exportView(v)
		m.view.Store(view)
		if o.Follow != nil {
			o.Follow(view)
		}
	}
	if o.Connect != nil {
		options.Connect = func(to base.Member) base.Peer { return o.Connect(exportMember(to)) }
	}
	var err error
	if m.impl, err = membership.Start(ctx, options); err != nil {
		return nil, err
	}
	return m, nil
}

// View returns the current picture of the cluster, never nil.
func (m *Membership) View() *View { return m.view.Load() }

// Digest identifies the placement: nodes with equal digests have heard of the
// same boots, and so agree on who owns what.
func (m *Membership) Digest() uint64 { return m.View().Epoch }

// Members returns the members that live or have a place, this node among
// them, in the order of their ids. Of a placed member that gossip has not
// known since this node started, only ID, Incarnation, Role and State are
// known.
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

// OwnersKnown is closed once this node knows an owner, perhaps itself: from
// then on its View decides. That takes a moment for the first contact, or
// three seconds if no seed answers; a client does not wait for longer. It
// stays open if the membership fails or leaves before.
func (m *Membership) OwnersKnown() <-chan struct{} { return m.impl.OwnersKnown() }

// Failed receives at most one error: the reason why this node cannot stay in
// the cluster ([ErrDuplicate]). It serves nobody's keys any more and is to
// be closed.
func (m *Membership) Failed() <-chan error { return m.impl.Failed() }

// State is the placement as this node knows it, for [Membership.Merge] on
// another.
func (m *Membership) State() []byte { return m.impl.State() }

// Merge takes over what another node's State knows better. When it returns,
// the View shows it. The error is an ErrPlacement, or says why no ring can be
// built of what came; nothing has changed then.
func (m *Membership) Merge(state []byte) error { return m.impl.Merge(state) }

// Renew takes this node's place anew, at a higher incarnation: the others tell it
// again which of its counters they have.
func (m *Membership) Renew() { m.impl.Renew() }

// Evict takes the place of a member away that is gone for good, without waiting
// until it has been out of reach for EvictAfter. If it comes back all the same,
// it claims its place anew.
//
// [ErrNoMember], [ErrMemberAlive] and [ErrMinority] say why not. The last one
// force overrules: it is for the survivors of a cluster most of which is lost.
// If the others live on elsewhere, both sides then admit every limit in full.
func (m *Membership) Evict(id string, force bool) error { return m.impl.Evict(id, force) }

// Drain gives this node's partitions to the others. The node is not ready any
// more, owns nothing, and still reaches the others. Drain returns when those
// that can be reached know, or with ctx's error. It is idempotent.
func (m *Membership) Drain(ctx context.Context) error { return m.impl.Drain(ctx) }

// Leave drains, says farewell and ends the membership. It returns when the others that can be reached know; when
// ctx ends, it stops waiting for them and ends the membership all the same.
// The error is then ctx's. Leave is idempotent.
func (m *Membership) Leave(ctx context.Context) error { return m.impl.Leave(ctx) }

// Close ends the membership without a word, as a crash would: the others
// keep this node's place for it. It is idempotent, and safe after Leave.
func (m *Membership) Close() { m.impl.Close() }
