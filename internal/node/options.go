package node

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

	"github.com/murmurate/murmurate/cluster"

	"github.com/cespare/xxhash/v2"

	"github.com/murmurate/murmurate/policy"
	"github.com/murmurate/murmurate/ring"
)

const (
	// DefaultLabel is the label of a cluster that sets none.
	DefaultLabel = "murmurate"
	// MaxDeadline bounds Options.Deadline.
	MaxDeadline = 10 * time.Second
	// maxZone is the longest Options.Zone, in bytes.
	maxZone = 128
)

// Options has the fields of murmurate.Options, which documents them and converts to this type. Gossip,
// Peer, Label, Role and Version are required.
type Options struct {
	Name, Zone string
	Alone      bool

	Gossip, Peer, Advertise string
	Join                    []string
	Label                   string
	Role                    cluster.Role

	Secret, SecondarySecret, IdentityKey string
	Insecure                             bool
	TLS                                  cluster.TLSFiles
	Network                              cluster.Network
	WallClock                            func() time.Time

	Deadline                                time.Duration
	NoStandby, NoTokenLeases, NoDeniedCache bool
	EvictAfter                              time.Duration

	DataDir, StateDir string
	MaxKeys           int
	MaxDebt           time.Duration
	Policies          *policy.Set

	Version       string
	Logger        *slog.Logger
	Observer      policy.Observer
	OnThreshold   func(policy.ThresholdEvent)
	ThresholdKeys bool
}

// withDefaults fills in the optional fields.
func (o Options) withDefaults() (Options, error) {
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
	return o, nil
}

// validate reports all errors at once. Each begins with the option's name.
func (o *Options) validate() error {
	var errs []error
	invalid := func(format string, args ...any) { errs = append(errs, fmt.Errorf(format, args...)) }
	if len(o.Zone) > maxZone || !utf8.ValidString(o.Zone) || strings.ContainsFunc(o.Zone, func(r rune) bool { return !unicode.IsPrint(r) }) {
		invalid("Zone: must be at most %d bytes of printable text, got %q", maxZone, o.Zone)
	}
	if o.EvictAfter != 0 && o.EvictAfter < time.Second {
		invalid("EvictAfter: must be at least 1s, got %v", o.EvictAfter)
	}
	if (o.Deadline != 0 && o.Deadline < time.Millisecond) || o.Deadline > MaxDeadline {
		invalid("Deadline: must be 1ms to %v, got %v", MaxDeadline, o.Deadline)
	}
	if o.MaxKeys < 0 {
		invalid("MaxKeys: must not be negative, got %d", o.MaxKeys)
	}
	if o.MaxDebt < 0 {
		invalid("MaxDebt: must not be negative, got %v", o.MaxDebt)
	}
	if o.Role != cluster.RoleOwner && o.Role != cluster.RoleClient {
		invalid("Role: must be %q or %q, got %q", cluster.RoleOwner, cluster.RoleClient, o.Role)
	}
	if err := o.checkDurable(o.Policies); err != nil {
		invalid("Policies: %w", err)
	}
	if err := o.validateSecrets(); err != nil {
		errs = append(errs, err)
	}
	if o.Alone {
		return errors.Join(errs...)
	}
	if o.Role == cluster.RoleClient && len(o.Join) == 0 {
		invalid("Join: a client owns no keys and needs at least one node to join")
	}
	for name, addr := range map[string]string{"Gossip": o.Gossip, "Peer": o.Peer} {
		ip, err := listenIP(addr)
		if err != nil {
			invalid("%s: %w", name, err)
			continue
		}
		if !ip.IsLoopback() && o.Secret == "" && !o.Insecure {
			invalid("%s: %s is not on loopback: set Secret, or Insecure to run without", name, addr)
		}
	}
	if o.TLS != (cluster.TLSFiles{}) && (o.TLS.Cert == "" || o.TLS.Key == "" || o.TLS.CA == "") {
		invalid("TLS: Cert, Key and CA go together")
	}
	return errors.Join(errs...)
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

// defaultName returns HOSTNAME-GOSSIPPORT. If the gossip port is 0, it uses the peer port.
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

// clusterHash returns a hash of what all members must have in common.
func (o *Options) clusterHash(identity cluster.Identity) uint64 {
	return hashSettings(o.Label, identity.Check())
}

// hashSettings returns the cluster hash for a label and the check value of an identity key.
func hashSettings(label string, identity uint64) uint64 {
	b := binary.LittleEndian.AppendUint64(nil, identity)
	b = binary.LittleEndian.AppendUint64(b, ring.Parameters())
	return xxhash.Sum64(append(b, label...))
}
