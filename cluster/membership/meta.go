package membership

import (
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"strings"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/internal/base/codec"
)

// The range of membership protocols that this program speaks. Nodes whose
// ranges do not overlap cannot be in the same cluster. Each release has a number
// of its own, so that a later one can refuse it here.
const (
	protocolMin = 3
	protocolMax = 4
)

// Format and bounds of a node's metadata, which must fit into the 512 bytes
// that memberlist gossips for each member.
const (
	metaFormat      = 1
	maxAddressBytes = 255
	maxVersionBytes = 64
	maxNoteBytes    = 24
	// The tags introduce the optional fields.
	configTag  = 1
	noteTag    = 2
	outsideTag = 3
)

// otherShared is the reason for refusing a node whose Options.Shared differs.
const otherShared = OtherIdentityKey + " (cluster.identity_key) or an incompatible version"

// meta is the metadata that a node gossips about itself. Its encoding is:
//
//	format       1 byte, metaFormat
//	protocols    2 bytes, lowest and highest
//	role, state  1 byte each
//	shared       8 bytes
//	incarnation  8 bytes
//	id, address, version  each a uvarint length and bytes
//	config       optional: 1 byte, configTag, and 8 bytes
//	note         optional: 1 byte, noteTag, a uvarint length and bytes
//	outside      optional: 1 byte, outsideTag
//
// Integers are big-endian. Bytes after the end belong to later versions and
// are ignored.
type meta struct {
	protocols [2]uint8
	shared    uint64
	config    uint64 // Options.ConfigDigest; 0 if the node does not send one
	note      string // see Options.Notes
	outside   bool   // see Membership.outside
	cluster.Member
}

var roleNumbers = map[cluster.Role]byte{cluster.RoleOwner: 1, cluster.RoleClient: 2}

func (m *meta) encode() []byte {
	b := make([]byte, 0, 64+len(m.ID)+len(m.Address)+len(m.Version))
	b = append(b, metaFormat, m.protocols[0], m.protocols[1], roleNumbers[m.Role], byte(m.State))
	b = binary.BigEndian.AppendUint64(b, m.shared)
	b = binary.BigEndian.AppendUint64(b, m.Incarnation)
	for _, s := range []string{m.ID, m.Address, m.Version} {
		b = binary.AppendUvarint(b, uint64(len(s)))
		b = append(b, s...)
	}
	if m.config != 0 {
		b = binary.BigEndian.AppendUint64(append(b, configTag), m.config)
	}
	if m.note != "" {
		b = append(append(b, noteTag, byte(len(m.note))), m.note...)
	}
	if m.outside {
		b = append(b, outsideTag)
	}
	return b
}

// upgradeAdvice says how to upgrade from a release that cannot join.
const upgradeAdvice = "stop every such node and then upgrade it, or take the cluster through release 0.7; " +
	"do not evict it (see docs/upgrading.md#if-old-and-new-nodes-run-together)"

var errOldProtocol = errors.New("runs release 0.3 or earlier: " + upgradeAdvice)

var errMeta = errors.New("is not a Murmurate node, or speaks an unknown format")

func decodeMeta(b []byte) (meta, error) {
	d := codec.Reader{Rest: b}
	if d.Uint8() != metaFormat {
		return meta{}, errMeta
	}
	m := meta{protocols: [2]uint8{d.Uint8(), d.Uint8()}}
	role := d.Uint8()
	m.State = cluster.State(d.Uint8())
	m.shared = d.BigUint64()
	m.Incarnation = d.BigUint64()
	m.ID = string(d.Bytes(cluster.MaxIDBytes))
	m.Address = string(d.Bytes(maxAddressBytes))
	m.Version = string(d.Bytes(maxVersionBytes))
	if len(d.Rest) >= 1+8 && d.Rest[0] == configTag {
		d.Uint8()
		m.config = d.BigUint64()
	}
	if rest := d; rest.Uint8() == noteTag {
		m.note = string(rest.Bytes(maxNoteBytes))
		d.Rest = rest.Rest
	}
	m.outside = len(d.Rest) > 0 && d.Rest[0] == outsideTag
	for r, n := range roleNumbers {
		if n == role {
			m.Role = r
		}
	}
	_, _, addressErr := net.SplitHostPort(m.Address)
	if d.Bad || m.Role == "" || !m.State.Known() || !cluster.ValidID(m.ID) || addressErr != nil || m.protocols[0] > m.protocols[1] {
		return meta{}, errMeta
	}
	return m, nil
}

// compatibleWith returns an error if a node with this meta and gossip name cannot be in a cluster
// with this program and the given Options.Shared.
func (m *meta) compatibleWith(name string, shared uint64) error {
	// Releases 0.2 to 0.7 all announce protocol 3. Up to 0.3, their gossip names differ. Releases 0.4
	// to 0.6 pass, and their sessions are refused instead; see sessions.versionConflict.
	tooOld := m.protocols[1] < protocolMin || !strings.Contains(name, bootSeparator)
	switch {
	case tooOld:
		return fmt.Errorf("%s (version %q) %w", m.ID, m.Version, errOldProtocol)
	case m.protocols[0] > protocolMax:
		return fmt.Errorf("%s speaks protocols %d to %d, this node %d to %d: the versions are too far apart",
			m.ID, m.protocols[0], m.protocols[1], protocolMin, protocolMax)
	case m.shared != shared:
		return errors.New(m.ID + " " + otherShared)
	}
	return nil
}
