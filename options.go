package murmurate

import (
	"encoding/binary"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/cespare/xxhash/v2"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/internal/node/decide"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
	"github.com/murmurate/murmurate/ring"
)

// Defaults of Options.
const (
	DefaultGossip = "127.0.0.1:7381"
	DefaultPeer   = "127.0.0.1:7382"
	DefaultLabel  = "murmurate"
	// DefaultDeadline is not applied unless Options.Deadline is set to it. It suits callers
	// that prefer a quick answer to an exact one.
	DefaultDeadline = 50 * time.Millisecond
	// MaxDeadline bounds Options.Deadline.
	MaxDeadline = 10 * time.Second
)

// maxZone is the longest Options.Zone, in bytes.
const maxZone = 128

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
	Gossip string
	// Peer is where to listen for forwarded checks, as IP:PORT. Empty:
	// DefaultPeer. Port 0 takes a free one.
	Peer string
	// Advertise is the IP address at which others reach this node. Empty:
	// the addresses listened on, which must then not be wildcards. "auto": the
	// host's only address other than loopback, as in a container.
	Advertise string
	// Join lists the gossip addresses (host:port) of other nodes. A DNS name
	// is resolved again and again. Empty: the first node of a cluster.
	Join []string
	// Label keeps clusters apart that share a network. Empty: DefaultLabel.
	Label string
	// Role says whether the node owns keys. Empty: cluster.RoleOwner.
	Role cluster.Role
	// Secret encrypts gossip and authenticates peers. Needed as soon as
	// Gossip or Peer is not on loopback, unless Insecure.
	Secret string
	// SecondarySecret is accepted from other nodes in addition to Secret. It
	// requires IdentityKey. To rotate the secret, restart the nodes one at a time
	// in three rounds: with the new secret here, with the two swapped, and with
	// this field empty.
	SecondarySecret string
	// IdentityKey is the key of the subject fingerprints, and signs receipts and
	// leases. Empty: derived from Secret. To keep them when Secret changes, set it
	// to the old Secret or to the output of "murmurate config identity-key".
	IdentityKey string
	// Insecure permits listening beyond loopback without a Secret.
	Insecure bool
	// TLS are the operator's own certificates for peer connections, instead
	// of those derived from Secret; see Node.SetCertificates.
	TLS TLSFiles
	// Network is where the node listens and how it reaches others. Nil: the
	// machine's.
	Network Network
	// WallClock is the time of day at which windows start, and which they then follow by
	// running at most 1/1000 fast or slow. A node that joins a cluster takes the cluster's
	// time instead. It is for tests that set or step it. Nil: time.Now.
	WallClock func() time.Time
	// Deadline is a hard bound on how long a check waits for another node or a disk. After
	// that, its policy's failure mode decides. 0: a check waits up to 800 ms for an owner,
	// standby or disk that is alive, and not for a node that is known to be down.
	Deadline time.Duration
	// NoStandby has nodes not keep copies of each other's counters, nor act for each
	// other: what a node has counted is lost if it crashes. It must be the same on
	// every node.
	NoStandby bool
	// NoTokenLeases has the node ask a key's owner for every admission, and not borrow
	// tokens of buckets that it asks for often.
	NoTokenLeases bool
	// NoDeniedCache has the node ask a key's owner for every denial, and not repeat one
	// for up to a second.
	NoDeniedCache bool
	// EvictAfter is how long the cluster waits for a member that is down before it
	// gives up on that member's counters, at least 1 s; see also Node.Evict.
	// 0: cluster.DefaultEvictAfter, 5 minutes.
	EvictAfter time.Duration
	// DataDir is a directory for what the node keeps over a restart: durable
	// counters, who had a place in the cluster, and the overrides that were set
	// at run time. [Node.Close] also saves there the other counters that no peer
	// has taken. It is made if it does not exist, and serves one node. Empty:
	// nothing is kept. A node that restarts learns overrides from the others
	// then, and no limit of its policies may be durable.
	DataDir string
	// MaxKeys bounds the live counters. 0: 10,000,000, or as many as fit the
	// runtime's memory limit (GOMEMLIMIT) if that is fewer. With DataDir, the default
	// assumes that all are durable. Set it if the application needs much of that memory itself.
	MaxKeys int
	// MaxDebt is the longest wait that Node.Settle can cause in a token or leaky
	// bucket. Use the same value on every node. 0: the longer of 30 days and ten
	// periods of the limit.
	MaxDebt time.Duration
	// Policies are the limits by name at the start; see Node.SetPolicies. Nil:
	// the built-in default policy.
	Policies *policy.Set
	// Version is what the node tells the others of itself. Empty: Version().
	Version string
	// Logger receives the node's log. Nil: nothing is logged. Keys never
	// appear in it.
	Logger *slog.Logger
	// Observer receives every decision, and may be a DetailObserver. Nil: there is none.
	Observer Observer
}

// TLSFiles name the PEM files of the operator's own peer certificates. The
// zero value has none; otherwise all three are needed.
type TLSFiles struct{ Cert, Key, CA string }

// Observer receives a node's events; package observe turns them into metrics. Its methods
// are called during checks, so they must be quick and safe for concurrent use.
type Observer interface {
	// Decision is one policy's outcome for a check: "allowed", "denied", "shadow_denied"
	// or "error". Peeks, resets and checks that their caller cancelled have none.
	// policyName is "inline" for every limit that the caller made.
	Decision(policyName, outcome string, source limiter.Source)
	// Denied is called for each limit that denied a request, including those in shadow.
	Denied(policyName, limitName string)
	// UnknownTier is a request of a tier that the policy does not have.
	UnknownTier(policyName string)
	// QuotaUsed is how much of a policy's quota, 0 to 1, the key of one check or
	// settlement has used, and the time until the quota's period ends.
	QuotaUsed(policyName, limitName string, ratio float64, rest time.Duration)
	// Settlement is the outcome of one attempt to settle a receipt: "settled", "refused"
	// (a retry will not help) or "failed". An attempt that its caller cancelled has none.
	Settlement(outcome string)
	// Forward is one call to another node; see cluster.Forwarded.
	Forward(outcome string)
}

// DetailObserver is an Observer that receives further events. A node reads the clock for
// CheckDuration only if its Observer implements this interface.
type DetailObserver interface {
	Observer
	// CheckDuration is how long it took to decide a check, or that many checks of one
	// batch. Each attempt of Wait is a check; the pauses between them are not included.
	CheckDuration(took time.Duration, checks int)
	// NearLimit is called with a Decision whose key has used at least 90% of a limit.
	// keyHash is a part of the key's fingerprint, and is uniformly distributed.
	NearLimit(policyName string, keyHash uint64)
	// CheckCancelled is a check that its caller cancelled before it was decided.
	CheckCancelled()
	// SettlementCancelled is a settlement that its caller cancelled before it was done.
	SettlementCancelled()
}

var _ decide.DetailObserver = DetailObserver(nil)

// withDefaults fills in what was left out.
func (o Options) withDefaults() (Options, error) {
	set := func(field *string, value string) {
		if *field == "" {
			*field = value
		}
	}
	set(&o.Gossip, DefaultGossip)
	set(&o.Peer, DefaultPeer)
	set(&o.Label, DefaultLabel)
	set((*string)(&o.Role), string(cluster.RoleOwner))
	set(&o.Version, Version())
	if o.WallClock == nil {
		o.WallClock = time.Now
	}
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	if o.Policies == nil {
		set, err := policy.NewSet()
		if err != nil {
			return o, err
		}
		o.Policies = set
	}
	err := o.resolveAdvertise()
	return o, err
}

// validate reports every fault at once, each beginning with the option's name.
func (o *Options) validate() error {
	var faults []error
	fault := func(format string, args ...any) { faults = append(faults, fmt.Errorf(format, args...)) }
	if len(o.Zone) > maxZone || !utf8.ValidString(o.Zone) || strings.ContainsFunc(o.Zone, func(r rune) bool { return !unicode.IsPrint(r) }) {
		fault("Zone: must be at most %d bytes of printable text, got %q", maxZone, o.Zone)
	}
	if o.EvictAfter != 0 && o.EvictAfter < time.Second {
		fault("EvictAfter: must be at least 1s, got %v", o.EvictAfter)
	}
	if o.Deadline != 0 && o.Deadline < time.Millisecond || o.Deadline > MaxDeadline {
		fault("Deadline: must be 1ms to %v, got %v", MaxDeadline, o.Deadline)
	}
	if o.MaxKeys < 0 {
		fault("MaxKeys: must not be negative, got %d", o.MaxKeys)
	}
	if o.MaxDebt < 0 {
		fault("MaxDebt: must not be negative, got %v", o.MaxDebt)
	}
	if o.Role != cluster.RoleOwner && o.Role != cluster.RoleClient {
		fault("Role: must be %q or %q, got %q", cluster.RoleOwner, cluster.RoleClient, o.Role)
	}
	if err := o.keeps(o.Policies); err != nil {
		fault("Policies: %w", err)
	}
	if err := o.validateSecrets(); err != nil {
		faults = append(faults, err)
	}
	if o.Alone {
		return errors.Join(faults...)
	}
	if o.Role == cluster.RoleClient && len(o.Join) == 0 {
		fault("Join: a client owns no keys and needs at least one node to join")
	}
	for name, addr := range map[string]string{"Gossip": o.Gossip, "Peer": o.Peer} {
		ip, err := listenIP(addr)
		if err != nil {
			fault("%s: %w", name, err)
			continue
		}
		if !ip.IsLoopback() && o.Secret == "" && !o.Insecure {
			fault("%s: %s is not on loopback: set Secret, or Insecure to run without", name, addr)
		}
	}
	if o.TLS != (TLSFiles{}) && (o.TLS.Cert == "" || o.TLS.Key == "" || o.TLS.CA == "") {
		fault("TLS: Cert, Key and CA go together")
	}
	return errors.Join(faults...)
}

// hotKeys is how the node spares other owners.
func (o *Options) hotKeys() cluster.HotKeys {
	return cluster.HotKeys{Leases: !o.Alone && !o.NoTokenLeases, Denials: !o.Alone && !o.NoDeniedCache}
}

// listenIP returns the IP of an address to listen on.
func listenIP(addr string) (net.IP, error) {
	host, _, err := net.SplitHostPort(addr)
	if err != nil {
		return nil, fmt.Errorf("%q is not IP:PORT: %w", addr, err)
	}
	ip := net.ParseIP(host)
	if ip == nil {
		return nil, fmt.Errorf("%q must begin with an IP address", addr)
	}
	return ip, nil
}

// defaultName is HOSTNAME-GOSSIPPORT. While the gossip port is to be any
// free one, the peer port tells the nodes of a host apart.
func (o *Options) defaultName(peer net.Addr) string {
	host, err := os.Hostname()
	if err != nil || host == "" {
		host = "node"
	}
	_, port, err := net.SplitHostPort(o.Gossip)
	if err != nil || port == "0" {
		_, port, _ = net.SplitHostPort(peer.String())
	}
	return host + "-" + port
}

// shared is a hash of what all members must have in common.
func (o *Options) shared(identity cluster.Identity) uint64 {
	b := binary.LittleEndian.AppendUint64(nil, identity.Check())
	b = binary.LittleEndian.AppendUint64(b, ring.Parameters())
	return xxhash.Sum64(append(b, o.Label...))
}
