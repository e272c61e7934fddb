package cluster

import (
	"github.com/murmurate/murmurate/ring"

	"github.com/murmurate/murmurate/internal/cluster/clustertypes"
	"github.com/murmurate/murmurate/limiter"
)

// View is an immutable snapshot of the cluster. A check uses one View from start to finish.
//
// Deprecated: Use the Members, OwnerOf and Digest methods of murmurate.Node.
type View struct {
	// Self is this node's id.
	Self string
	// Role is this node's role.
	Role Role
	// Ring assigns partitions to the placed members. A client that knows no
	// owner yet has a ring without members.
	Ring *ring.Ring
	// Digest identifies the placement. Views with equal digests have the same ring.
	Digest uint64
	// Epoch identifies the placement and the incarnations of its members, so it also changes
	// when a member restarts. It is never 0.
	Epoch uint64
	// Clients is the number of live members in the client role.
	Clients int
	// source is the view that this one was made from. Nil in a View that a program
	// has filled in itself.
	source *clustertypes.View
}

// AloneView returns the View of a node without a network, which owns every key.
//
// Deprecated: Set murmurate.Options.Alone.
func AloneView(self string) (*View, error) {
	v, err := clustertypes.AloneView(self)
	if err != nil {
		return nil, err
	}
	return exportView(v), nil
}

// Peers returns the sessions to the other members of the ring. It omits members that have none.
func (v *View) Peers() []Peer {
	sessions := v.impl().Peers()
	peers := make([]Peer, len(sessions))
	for i, p := range sessions {
		peers[i] = p.(*peerAdapter).Peer
	}
	return peers
}

// OwnerID returns the name of the member to which the ring assigns subject, or "" if the ring is
// empty. During a handoff or after a crash, another member may decide the subject's calls.
func (v *View) OwnerID(subject limiter.Subject) string { return v.impl().OwnerID(subject) }

func exportView(v *clustertypes.View) *View {
	exported := fieldsOf(v)
	return &exported
}

func fieldsOf(v *clustertypes.View) View {
	return View{Self: v.Self, Role: Role(v.Role), Ring: v.Ring, Digest: v.Digest, Epoch: v.Epoch, Clients: v.Clients, source: v}
}

// impl returns v as the internal packages use it. It allocates only for a View whose
// fields a program has set itself.
func (v *View) impl() *clustertypes.View {
	if v.source != nil && *v == fieldsOf(v.source) {
		return v.source
	}
	edited := new(clustertypes.View)
	if v.source != nil {
		*edited = *v.source
	}
	edited.Self = v.Self
	edited.Role = clustertypes.Role(v.Role)
	if edited.Ring != v.Ring {
		edited.Ring = v.Ring
		edited.Placement = nil
	}
	edited.Digest = v.Digest
	edited.Epoch = v.Epoch
	edited.Clients = v.Clients
	return edited
}

// internalViews adapts a source of Views for the internal packages.
func internalViews(view func() *View) func() *clustertypes.View {
	return func() *clustertypes.View { return view().impl() }
}
