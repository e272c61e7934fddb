package membership

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/netip"
	"time"

	"github.com/hashicorp/memberlist"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/internal/timing"
)

// Options configures a Membership.
type Options struct {
	// ID is the stable name of this node, unique in the cluster: 1 to 128
	// letters, digits, '.', '_' or '-'. Required.
	ID string
	// Incarnation orders the boots of one ID. The default is the wall clock in nanoseconds. It
	// is raised above every incarnation that the cluster has seen for this ID.
	Incarnation uint64
	// Role says whether this node owns partitions. Empty is RoleOwner. A
	// client needs Join.
	Role cluster.Role
	// Version is the product version, for display. At most 64 bytes.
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
	// Join lists the seeds: host:port, or just a host, which gets this node's gossip port.
	// Names are resolved on every attempt. It is empty on the first node.
	Join []string
	// Label keeps clusters apart. Required, at most 255 bytes.
	Label string
	// GossipKey encrypts gossip: 16, 24 or 32 bytes. Nil: no encryption.
	GossipKey []byte
	// SecondaryGossipKey also decrypts gossip, while GossipKey is rotated. It
	// requires GossipKey. Nil: none.
	SecondaryGossipKey []byte
	// Sealed has [Membership.Seal] apply from the first message on.
	Sealed bool
	// Shared is a hash of the settings that must match on all members besides Label and
	// GossipKey: the ring's parameters and the identity key. A node with a different hash is
	// refused.
	Shared uint64
	// ConfigDigest is a hash of the settings that should match on all members but need not.
	// Status counts mismatches. 0 disables the comparison.
	ConfigDigest uint64
	// Notes, if not nil, returns a note of at most 24 bytes for this node to gossip. It is given
	// those of the other live members by ID, except the notes that are all zeros. It is
	// called at the start, before each change from gossip is applied, and about once a second.
	Notes func(others map[string]string) string
	// PreviousRelease, if not nil, is told before each call of Notes whether a member may be running release 0.7.
	PreviousRelease func(mayRun bool)
	// Connect opens the session to a member. It must not call the Membership
	// before it returns. Required.
	Connect cluster.Connect
	// Follow, if not nil, is called with every new View, in order. It must not block or call
	// the Membership.
	Follow func(*cluster.View)
	// Settled reports whether this node has the counters of its keys, which readiness waits
	// for. Nil means true.
	Settled func() bool
	// HasMirror reports whether a member without keys has a copy of the only owner's counters. Nil means false.
	HasMirror func() bool
	// AwaitsSeeds reports whether the node refuses quotas because it is new, and has met no listed node. Nil means false.
	AwaitsSeeds func() bool
	// Missing names the absent members without which the cluster refuses quotas. A node with a Placement
	// waits for them before it is ready. Nil means none.
	Missing func() []string
	// Trouble describes why some keys are not counted on the right node, or returns "" if all
	// are. Nil means "".
	Trouble func() string
	// Keeps reports whether this node has durable counters that no other node has. Nil means
	// false.
	Keeps func() bool
	// Original names the node whose data directory this node has a copy of, or returns "".
	// Such a node is not ready. Nil means "".
	Original func() string
	// Change is nil if the label, the gossip key and Shared are known to be those of the cluster.
	Change *Change
	// Known is the last value passed to SaveKnown in an earlier run of this node, or nil. The node
	// looks for those owners as well as for its seeds.
	Known []byte
	// SaveKnown, if not nil, is called whenever the owners or their addresses change. It must not
	// block or call the Membership.
	SaveKnown func(known []byte)
	// Placement is the last State passed to Save in an earlier run of this node, or nil. It
	// keeps the members of a fully restarted cluster from taking over each other's keys while
	// they reconnect. An unreadable Placement is ignored.
	Placement []byte
	// Save, if not nil, is called from a single goroutine whenever the State changes.
	Save func(state []byte)
	// EvictAfter is how long a member may be unreachable from the majority before it is
	// evicted. It must be at least a second. The default is timing.EvictAfter.
	EvictAfter time.Duration
	// Logger receives membership events. Nil discards them.
	Logger *slog.Logger
	// Transport carries gossip. Nil is TCP and UDP on GossipAddress.
	Transport cluster.GossipTransport
	// Resolve looks up a seed's host name. The default is the system's resolver.
	Resolve func(ctx context.Context, host string) ([]netip.Addr, error)
}

// maxLabelBytes is memberlist's bound.
const maxLabelBytes = memberlist.LabelMaxSize

// validate returns all errors in o, each beginning with the setting's name.
func (o *Options) validate() error {
	var errs []error
	check := func(ok bool, format string, args ...any) {
		if !ok {
			errs = append(errs, fmt.Errorf(format, args...))
		}
	}
	check(cluster.ValidID(o.ID), "node.name (--name): %q must be 1 to %d letters, digits, '.', '_' or '-'", o.ID, cluster.MaxIDBytes)
	check(o.Role == cluster.RoleOwner || o.Role == cluster.RoleClient, "cluster.role: %q must be %s or %s", o.Role, cluster.RoleOwner, cluster.RoleClient)
	check(o.Role != cluster.RoleClient || len(o.Join) > 0, "cluster.join (--join): a node in the client role owns no keys; name at least one owner to join")
	check(len(o.Version) <= maxVersionBytes, "version: must be at most %d bytes", maxVersionBytes)
	check(o.Label != "" && len(o.Label) <= maxLabelBytes, "cluster.label: must be 1 to %d bytes", maxLabelBytes)
	switch len(o.GossipKey) {
	case 0, 16, 24, 32:
	default:
		check(false, "gossip key: must be 16, 24 or 32 bytes, got %d", len(o.GossipKey))
	}
	check(len(o.SecondaryGossipKey) == 0 || (len(o.GossipKey) > 0 && memberlist.ValidateKey(o.SecondaryGossipKey) == nil),
		"secondary gossip key: must be 16, 24 or 32 bytes, and requires a gossip key")
	check(o.EvictAfter >= time.Second, "cluster.evict_after: must be at least 1s, got %v", o.EvictAfter)
	check(o.Connect != nil, "Connect: must be set")
	return errors.Join(errs...)
}

func (o *Options) withDefaults() Options {
	d := *o
	if d.EvictAfter == 0 {
		d.EvictAfter = timing.EvictAfter
	}
	if d.Role == "" {
		d.Role = cluster.RoleOwner
	}
	if d.Notes == nil {
		d.Notes = func(map[string]string) string { return "" }
	}
	if d.Follow == nil {
		d.Follow = func(*cluster.View) {}
	}
	if d.Settled == nil {
		d.Settled = func() bool { return true }
	}
	if d.Missing == nil {
		d.Missing = func() []string { return nil }
	}
	if d.Keeps == nil {
		d.Keeps = func() bool { return false }
	}
	if d.Original == nil {
		d.Original = func() string { return "" }
	}
	if d.Trouble == nil {
		d.Trouble = func() string { return "" }
	}
	if d.Logger == nil {
		d.Logger = slog.New(slog.DiscardHandler)
	}
	return d
}
