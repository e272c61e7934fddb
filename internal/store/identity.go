package store

import (
	"encoding/binary"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"github.com/murmurate/murmurate/cluster/ledger"
	"github.com/murmurate/murmurate/cluster/overrides"
	"github.com/murmurate/murmurate/cluster/replication"
	"github.com/murmurate/murmurate/internal/node/overrideindex"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/ring"
)

// The records of Identity.
const (
	// identityRecordKey names an identityRecord, as JSON.
	identityRecordKey = "key"
	// handedOffKey names the time until which counts that the node has handed off are in force,
	// in Unix ns, as a big-endian int64.
	handedOffKey = "handed-off"
)

// identityRecord says which identity key made the fingerprints in a data directory.
type identityRecord struct {
	// Check is the key's cluster.Identity.Check.
	Check uint64 `json:"check,omitempty"`
	// Shared stands in for Check in a directory that was written before the key
	// was recorded. It is the placement's hash, which covers the label as well.
	Shared uint64 `json:"shared,omitempty"`
	// Rotated is set once the node has run with this key during a secret rotation.
	Rotated bool `json:"rotated,omitempty"`
	// Stranded is set if release 0.5 or earlier has run with another key, which those allowed.
	Stranded stranded `json:"stranded,omitzero"`
}

// stranded bounds the records that were written with the recorded key.
type stranded struct {
	// QuotasEnd is when the last of their windows ends, in Unix ns.
	QuotasEnd int64 `json:"quotas_end"`
	// Override is the highest overrides.Override.Counter among them.
	Override uint64 `json:"override"`
	// By is the check value of the key that has been in use since. Release 0.5 did not store it.
	By uint64 `json:"by,omitempty"`
}

// Key describes the identity key that a node runs with.
type Key struct {
	// Check is the key's cluster.Identity.Check.
	Check uint64
	// ClusterHashes are the hashes that a placement written with this key may have.
	ClusterHashes []uint64
	// Fixes says how to return to the keys that the node is likely to have had, by their check values.
	Fixes map[uint64]string
	// Pinned is set if the key is configured instead of derived from the secret.
	Pinned bool
	// Rotating is set if the node has a secondary secret.
	Rotating bool
}

// CheckIdentity compares the node's identity key with the data directory's. If another key would
// lose counts or overrides that are in force, here or at a peer, it returns an error and writes nothing.
// Otherwise the directory adopts the key. A directory that has already run with this key in place of its own
// opens, and reports that in Trouble.
//
// Call it before [Dir.LoadSnapshot], which discards the saved counters of another key.
func (d *Dir) CheckIdentity(key Key) error {
	if d.journal == nil {
		return nil
	}
	bucket := d.journal.Bucket(Identity)
	records, err := bucket.All()
	var stored identityRecord
	if err == nil {
		stored, err = d.storedIdentity(records[identityRecordKey])
	}
	if err != nil {
		return fmt.Errorf("data directory %s: reading its identity record: %w", d.path, err)
	}

	next := identityRecord{Check: key.Check, Rotated: key.Rotating}
	if key.matches(stored) {
		next.Rotated = next.Rotated || stored.Rotated
		if stored.hasStranded() {
			d.log.Warn("the data directory's original identity key is in use again; quota use and overrides recorded with the other key do not apply",
				"data_dir", d.path)
		}
		return saveIdentity(bucket, stored, next)
	}

	saved, err := d.overrides.All()
	if err != nil {
		return err
	}
	inForce := overridesInForce(saved)
	now := d.clock.Now().Wall
	hasHandedOff := decodeTime(records[handedOffKey]) > now // see NoteHandoff
	peersMayHaveCounts, err := d.peersMayHaveCounts()
	if err != nil {
		return err
	}
	hasCounts := d.stored > 0 || hasHandedOff || peersMayHaveCounts
	// A rotation is meant to lose nothing, so there even counters that are not durable matter.
	rotates := key.Rotating || (stored.Rotated && !key.Pinned)
	loses := hasCounts || len(inForce) > 0 || (rotates && d.hasSnapshot())
	if loses && !stored.hasRunWith(key) {
		return fmt.Errorf("data directory %s was written with %s, so starting would lose the counts and overrides: %s",
			d.path, stored.difference(), key.advice(stored))
	}

	// Release 0.5 has started with this key by mistake, and the node was upgraded since. The record keeps
	// the original key for as long as a return to it would bring anything back.
	if stored.Stranded.inForce(now, inForce) {
		next = identityRecord{Check: stored.Check, Shared: stored.Shared, Stranded: stored.Stranded}
		next.Stranded.By = key.Check
		d.wrongKey = fmt.Errorf("data directory %s was written with %s, so its quotas and overrides are kept but do not apply: %s",
			d.path, stored.difference(), key.advice(stored))
		d.log.Error("the identity key does not match the data directory", "error", d.wrongKey)
	}
	return saveIdentity(bucket, stored, next)
}

// UsesKey reports whether an earlier run has written the directory with this identity key.
func (d *Dir) UsesKey(key Key) (bool, error) {
	if d.journal == nil {
		return false, nil
	}
	stored, err := d.readIdentity()
	namesKey := stored.Check != 0 || stored.Shared != 0
	return err == nil && namesKey && key.matches(stored), err
}

func (d *Dir) readIdentity() (stored identityRecord, err error) {
	records, err := d.journal.Bucket(Identity).All()
	if err == nil {
		stored, err = d.storedIdentity(records[identityRecordKey])
	}
	if err != nil {
		return stored, fmt.Errorf("data directory %s: reading its identity record: %w", d.path, err)
	}
	return stored, nil
}

// peersMayHaveCounts reports whether the last run ended as a member of a cluster that may have durable counts
// on other disks. Those members refuse another key, but the ones without counts could be a majority.
func (d *Dir) peersMayHaveCounts() (bool, error) {
	stored, err := d.places.All()
	if err != nil {
		return false, fmt.Errorf("data directory %s: reading its record of the members: %w", d.path, err)
	}
	return replication.PeersMayHaveCounts(memberRecordOf(stored, sharedOf(stored[placesKey]))), nil
}

// HasOtherKey reports whether the directory has records in force that were written with another identity key.
func (d *Dir) HasOtherKey() bool { return d.wrongKey != nil }

// storedIdentity decodes the identity record, which may be nil. It returns the zero value if nothing
// stored tells the key.
func (d *Dir) storedIdentity(record []byte) (r identityRecord, err error) {
	if record != nil {
		err = json.Unmarshal(record, &r)
		return r, err
	}
	places, err := d.places.All()
	return identityRecord{Shared: sharedOf(places[placesKey])}, err
}

func saveIdentity(bucket *Records, stored, next identityRecord) error {
	if next == stored {
		return nil
	}
	value, err := json.Marshal(next)
	bucket.PutSoon(map[string][]byte{identityRecordKey: value}) // a full disk must not stop the start
	return err
}

// overridesInForce decodes the saved overrides. It omits policy resets, which do not depend on the identity key.
func overridesInForce(saved map[string][]byte) []overrides.Override {
	all := overrides.New(overrides.Options{Saved: saved}).All()
	return slices.DeleteFunc(all, overrideindex.IsReset)
}

func (d *Dir) hasSnapshot() bool {
	_, err := os.Lstat(filepath.Join(d.path, snapshotName))
	return err == nil
}

// handoffSample is how many counters NoteHandoff reads, so that it does not delay a large handoff.
const handoffSample = 1000

// NoteHandoff records until when the node's durable counts are in force. Call it before they move to
// other members. The directory would otherwise look unused and accept any identity key, and
// the nodes that have stopped first could form a cluster with fresh quotas.
func (d *Dir) NoteHandoff() {
	if d.ledger == nil {
		return
	}
	var end int64
	d.ledger.Step(func(m *ledger.Machine, now limiter.Instant) {
		read := 0
		for p := 0; p < ring.Partitions && read < handoffSample; p++ {
			for key, value := range m.Entries(p) {
				if key.Algorithm.Windowed() && value.End > now.Wall {
					end = max(end, value.End)
					read++
				}
			}
		}
	})
	if end != 0 {
		value := binary.BigEndian.AppendUint64(nil, uint64(end))
		d.journal.Bucket(Identity).PutSoon(map[string][]byte{handedOffKey: value})
	}
}

// decodeTime returns the time in a record, or 0 if there is none.
func decodeTime(record []byte) int64 {
	if len(record) < 8 {
		return 0
	}
	return int64(binary.BigEndian.Uint64(record))
}

// matches reports whether the node's key is that of r, or r names none.
func (key Key) matches(r identityRecord) bool {
	if r.Check != 0 {
		return r.Check == key.Check
	}
	return r.Shared == 0 || slices.Contains(key.ClusterHashes, r.Shared)
}

// advice says how to return to the key of r, or to go on without its records.
func (key Key) advice(r identityRecord) string {
	fix, known := key.Fixes[r.Check]
	if !known {
		fix = "undo the edit, or set cluster.identity_key to its previous value, or to the previous cluster.secret if it was unset " +
			"(`murmurate config identity-key` prints it for the previous configuration)"
	}
	return fix + "; to start afresh instead, use an empty data directory; see docs/reference/failures.md#another-identity-key"
}

// difference names what may have changed since r was written.
func (r identityRecord) difference() string {
	if r.Check == 0 {
		return "another identity key (or another cluster.label; if only that changed, start once with the old label)"
	}
	return "another identity key"
}

func (r identityRecord) hasStranded() bool { return r.Stranded != stranded{} }

// hasRunWith reports whether key may be the one that has stranded the records of r.
func (r identityRecord) hasRunWith(key Key) bool {
	return r.hasStranded() && (r.Stranded.By == 0 || r.Stranded.By == key.Check)
}

// inForce reports whether a stranded record would still apply at now, given all overrides that are in force.
func (s stranded) inForce(now int64, all []overrides.Override) bool {
	isStranded := func(o overrides.Override) bool { return o.Counter <= s.Override }
	return s.QuotasEnd > now || slices.ContainsFunc(all, isStranded)
}
