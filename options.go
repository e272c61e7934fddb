package murmurate

import (
	"cmp"
	"context"
	"log/slog"
	"time"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/cluster/membership"
	"github.com/murmurate/murmurate/internal/node"
	"github.com/murmurate/murmurate/policy"
)

// Defaults of Options.
const (
	DefaultGossip = "127.0.0.1:7381"
	DefaultPeer   = "127.0.0.1:7382"
	DefaultLabel  = node.DefaultLabel // "murmurate"
	// MaxDeadline bounds Options.Deadline.
	MaxDeadline = node.MaxDeadline // 10 s
)

// Options configures a Node. The zero value is a lone node on loopback with
// the built-in policy.
type Options struct {
	// Name is the node's name, unique in the cluster. Empty:
	// HOSTNAME-GOSSIPPORT.
	Name string
	// Zone is the node's failure domain, such as an availability zone or a
	// rack, in at most 128 bytes of printable text. A key's owner and standby
	// are placed in different zones where possible.
	Zone string
	// Alone runs a node without listeners and without a cluster; the options
	// about other nodes are then ignored.
	Alone bool
	// Gossip is where to listen for membership traffic (TCP and UDP), as
	// IP:PORT. Empty: DefaultGossip. Port 0 takes a free one.
	//
	// If Gossip and Peer are both empty, Secret is set and Join names a host other than
	// loopback, the node listens on their default ports on every interface.
	Gossip string
	// Peer is where to listen for forwarded checks, as IP:PORT. Empty:
	// DefaultPeer. Port 0 takes a free one.
	Peer string
	// Advertise is the IP address at which others reach this node. Empty:
	// the addresses listened on. If both are wildcards, or with "auto", it is the host's
	// only address, or else the one from which the host reaches the nodes in Join.
	// [Start] then waits about 5 s for a name in Join that does not resolve yet.
	Advertise string
	// Join lists the gossip addresses of other nodes: HOST:PORT, HOST for this node's gossip
	// port, or the name of SRV records, such as _gossip._tcp.api.example. A DNS name is resolved
	// at every attempt. Empty: this is the first node of a cluster.
	Join []string
	// Label keeps clusters apart that share a network. Empty: DefaultLabel.
	Label string
	// Role says whether the node owns keys. Empty: cluster.RoleOwner. An owner without a DataDir takes
	// the client role by itself while another owner keeps durable limits or counts.
	Role cluster.Role
	// Secret encrypts gossip and authenticates peers. It is required if Gossip or Peer is
	// not on loopback, unless Insecure is set.
	Secret string
	// SecondarySecret is accepted from other nodes in addition to Secret. It
	// requires IdentityKey. To rotate the secret, restart the nodes one at a time
	// in three rounds: with the new secret here, with the two swapped, and with
	// this field empty.
	SecondarySecret string
	// IdentityKey is the key of the subject fingerprints, and signs receipts and
	// concurrency leases. Empty: derived from Secret. To keep them when Secret changes,
	// set it to the old Secret or to the output of "murmurate config identity-key".
	IdentityKey string
	// Insecure permits listening beyond loopback without a Secret.
	Insecure bool
	// TLS names certificates for peer connections, to use instead of those derived from
	// Secret; see [Node.SetCertificates].
	TLS TLSFiles
	// Network replaces the machine's network, for tests. Nil: TCP and UDP.
	Network cluster.Network
	// WallClock replaces time.Now, for tests. Windows start at its time, and then follow it
	// by running at most 1/1000 fast or slow. A node that joins a cluster takes the cluster's
	// time instead.
	WallClock func() time.Time
	// Deadline is a hard bound on how long a check waits for another node or a disk. After
	// that, its policy's failure mode decides. 0: a check waits up to 800 ms for an owner that
	// may have failed, and not for one that is known to be down. It waits longer for an owner that is
	// only slow, and is then refused; see docs/reference/failures.md#late-checks.
	Deadline time.Duration
	// NoStandby turns off replication and failover, so the counters of a node that crashes
	// are lost. It must be the same on every node.
	NoStandby bool
	// NoTokenLeases makes the node ask a key's owner for every admission, instead of
	// borrowing tokens from buckets that it uses often.
	NoTokenLeases bool
	// NoDeniedCache makes the node ask a key's owner for every denial, instead of repeating
	// one for up to a second. Its clients then ask it for every denial too.
	NoDeniedCache bool
	// EvictAfter is how long the cluster waits for a member that is down before it
	// gives up on that member's counters, at least 1 s; see also Node.Evict.
	// 0: cluster.DefaultEvictAfter, 5 minutes. If it is set, a minority also waits this long,
	// instead of 15 s, before it admits ordinary limits in full.
	EvictAfter time.Duration
	// DataDir is the directory for what the node keeps across a restart: durable counters,
	// the member list and run-time overrides. [Node.Close] also saves there the other counters
	// that no peer has taken. It is created if necessary, and belongs to one node.
	// Empty: nothing is kept, no limit may be durable, and a restarted node learns the
	// overrides from the others.
	DataDir string
	// StateDir is used by a node that has neither DataDir nor Join. It keeps there its run-time
	// overrides and its counters, as it would in DataDir, but no limit may be durable, and other nodes
	// do not wait for this one. If the directory is unusable, the node logs that and runs without it.
	StateDir string
	// MaxKeys bounds the live counters. 0: 10,000,000, or as many as fit the
	// runtime's memory limit (GOMEMLIMIT) if that is fewer. Without such a limit, on Linux, they must
	// fit a quarter of the container's memory, or else the machine's memory. With DataDir, the default
	// assumes that all are durable. Set it if the application needs much of that memory itself.
	MaxKeys int
	// MaxDebt is the longest wait that Node.Settle can cause in a token or leaky
	// bucket. Use the same value on every node. 0: the longer of 30 days and ten
	// periods of the limit.
	MaxDebt time.Duration
	// Policies are the initial policies; see [Node.SetPolicies]. Nil: the built-in default policy.
	Policies *policy.Set
	// Version is the version that the node reports to the others. Empty: [Version].
	Version string
	// Logger receives the node's log. Keys never appear in it. Nil: warnings and errors
	// go to [slog.Default], and the rest is dropped.
	Logger *slog.Logger
	// Observer receives every decision, and may be a DetailObserver. Nil: there is none.
	Observer Observer
	// OnThreshold, if not nil, is called when a check or settlement that this node received crosses
	// one of a limit's NotifyAt thresholds. Set it on every node. It runs in the background, for one
	// event at a time; if 20,000 are waiting, further ones are dropped with a warning. [Node.Close]
	// waits for it. An event of a durable limit is stored until the callback has returned, so it survives
	// a crash or a full queue, and may then go to another node. An event can be repeated with the same ID.
	OnThreshold func(policy.ThresholdEvent)
	// ThresholdKeys gives OnThreshold the key besides its fingerprint. The receipts of limits with
	// thresholds then contain the key, unencrypted.
	ThresholdKeys bool
}

// withDefaults fills in the defaults that this package defines.
func (o Options) withDefaults() Options {
	o.Gossip, o.Peer = o.listenAddresses()
	o.Role = cmp.Or(o.Role, cluster.RoleOwner)
	o.Label = cmp.Or(o.Label, DefaultLabel)
	o.Version = cmp.Or(o.Version, Version())
	o.Logger = cmp.Or(o.Logger, defaultLogger)
	return o
}

// listenAddresses returns Gossip and Peer, or their defaults.
func (o *Options) listenAddresses() (gossip, peer string) {
	unset := o.Gossip == "" && o.Peer == "" && o.Network == nil
	if unset && membership.ListensOnNetwork(o.Join, o.Secret) {
		return membership.NetworkGossip, membership.NetworkPeer
	}
	return cmp.Or(o.Gossip, DefaultGossip), cmp.Or(o.Peer, DefaultPeer)
}

// TLSFiles names the PEM files of the peer certificates. Set all three or none.
type TLSFiles = cluster.TLSFiles

// Observer receives a node's events; package observe turns them into metrics.
type Observer = policy.Observer

// DetailObserver is an Observer that receives further events.
type DetailObserver = policy.DetailObserver

// defaultLogger is the logger of a node without Options.Logger.
var defaultLogger = slog.New(warningHandler{next: func() slog.Handler { return slog.Default().Handler() }})

// warningHandler passes warnings and errors on, and drops the rest.
type warningHandler struct {
	// next is called for each record, because a program may call slog.SetDefault after it has started a node.
	next func() slog.Handler
}

func (h warningHandler) Enabled(ctx context.Context, level slog.Level) bool {
	return level >= slog.LevelWarn && slog.Default().Enabled(ctx, level)
}

func (h warningHandler) Handle(ctx context.Context, r slog.Record) error {
	r.Message = "murmurate: " + r.Message // the log is the application's
	return h.next().Handle(ctx, r)
}

func (h warningHandler) WithAttrs(attrs []slog.Attr) slog.Handler {
	return warningHandler{next: func() slog.Handler { return h.next().WithAttrs(attrs) }}
}

func (h warningHandler) WithGroup(name string) slog.Handler {
	return warningHandler{next: func() slog.Handler { return h.next().WithGroup(name) }}
}
