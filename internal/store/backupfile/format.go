package backupfile

import (
	"encoding/binary"
	"time"

	"github.com/murmurate/murmurate/internal/base/codec"
	"github.com/murmurate/murmurate/limiter"
)

// The numbers of the formats.
const (
	// formatCounts has its counts in blockCounts, and no other entries. It is only read.
	formatCounts = 1
	// formatEntries adds blockEntries.
	formatEntries = 2
)

// signature begins every file. Like PNG's, it changes when a tool treats the file as text.
const signature = "\x89" + signatureText + "\r\n\x1a\n"

const signatureText = "murmurate backup"

// The kinds of blocks, in the order in which a file has them.
const (
	blockHeader   = 'H'
	blockPolicy   = 'P'
	blockOverride = 'O'
	blockCounts   = 'Q'
	blockEntries  = 'E'
	blockChecksum = 'S'
	// blockFailure takes the place of the rest of a backup that has failed, and says why.
	blockFailure = 'X'
)

const (
	// maxBlockBytes bounds the content of a block.
	maxBlockBytes = 1 << 20
	// maxManifestBytes bounds the blocks before the counts, which a reader keeps in memory.
	maxManifestBytes = 128 << 20
	// entryBlockBytes is the size at which Writer ends a block of entries.
	entryBlockBytes = 256 << 10
	// maxOverrideBytes bounds the value of an override.
	maxOverrideBytes = 8 << 10
)

// Manifest is everything in a file but the counts.
type Manifest struct {
	Header
	Policies []Policy
	// Overrides are in the order in which they were set.
	Overrides []Override
}

// Header says where a backup comes from.
type Header struct {
	// Created is the cluster's time when the backup began.
	Created time.Time `json:"created"`
	// Release is the version of the node that wrote the file.
	Release string `json:"release"`
	// Nodes is the number of nodes that owned keys.
	Nodes int `json:"nodes"`
	// Identity is the check value of the cluster's identity key, not the key.
	Identity uint64 `json:"identity,string"`
}

// Policy describes a policy that has quotas or was reset.
type Policy struct {
	Name string `json:"name"`
	// Key is the policy's key. It is empty if the policy has none, and nil if it is unknown, as in a file of release 0.7.
	Key []string `json:"key,omitzero"`
	// ResetVersion and ResetNode identify the latest reset of the whole policy, if any.
	ResetVersion uint64  `json:"reset_version,string,omitempty"`
	ResetNode    string  `json:"reset_node,omitempty"`
	Limits       []Limit `json:"limits,omitempty"`
}

// Limit describes a quota or durable limit.
type Limit struct {
	Name string `json:"name"`
	// Tag is limiter.Limit.Tag.
	Tag     uint64 `json:"tag,string"`
	Durable bool   `json:"durable"`
}

// Override is a run-time override.
type Override struct {
	Subject limiter.Subject
	// Expires is when it ends, in Unix ns. 0: never.
	Expires int64
	// Value is the record that nodes store and replicate.
	Value []byte
}

func appendSubject(b []byte, s limiter.Subject) []byte {
	return binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(b, s.Hi), s.Lo)
}

func readSubject(d *codec.Reader) limiter.Subject {
	return limiter.Subject{Hi: d.BigUint64(), Lo: d.BigUint64()}
}

func (o *Override) encode() []byte {
	return append(binary.BigEndian.AppendUint64(appendSubject(nil, o.Subject), uint64(o.Expires)), o.Value...)
}

// decodeOverride returns an Override whose Value aliases b.
func decodeOverride(b []byte) (o Override, ok bool) {
	d := codec.Reader{Rest: b}
	o.Subject = readSubject(&d)
	o.Expires = int64(d.BigUint64())
	o.Value = d.Rest
	return o, !d.Bad && o.Expires >= 0 && len(o.Value) > 0 && len(o.Value) <= maxOverrideBytes
}
