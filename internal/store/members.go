package store

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"maps"
	"strings"

	"github.com/murmurate/murmurate/cluster/ledger"
	"github.com/murmurate/murmurate/cluster/replication"
)

// The keys in Placement.
const (
	// placesKey names the latest placement.
	placesKey = "state"
	// placesCopyKey names a copy of that placement, which releases 0.2 to 0.7 wrote. Release 0.1 did not
	// update the copy, so the two differ if it was the last to run on the directory.
	placesCopyKey = "copy-of-state"
	// formerPlacesPrefix and a cluster hash name the placement for settings other than the latest.
	// Releases up to 0.7 wrote these.
	formerPlacesPrefix = "state-"
)

func formerPlacesKey(hash uint64) string { return fmt.Sprintf("%s%016x", formerPlacesPrefix, hash) }

func memberKey(hash uint64) string { return fmt.Sprintf("%s%016x", memberPrefix, hash) }

// Hashes are cluster hashes, which cover the label and the identity key.
type Hashes struct {
	// Current is the hash of this run.
	Current uint64
	// Recorded is the hash of [Cluster.Settings], or 0 if there are none.
	Recorded uint64
}

// memberStore gives the driver the member record that [Dir.RestoreMembers] has chosen. A directory has one
// such record, whatever its label and identity key.
type memberStore struct {
	ledger.Store
	// loaded has the parts of the member record at the start.
	loaded map[string][]byte
}

// LoadState implements ledger.Store. It does not read the disk, where the record may not be under
// the driver's key yet.
func (s *memberStore) LoadState(string) (map[string][]byte, error) { return s.loaded, nil }

// RestoreMembers takes over the placement and the member record of the last run, even if that had another
// label or identity key. It stores them under the current hash, where the driver writes the member record,
// and deletes all others. It returns the placement, or nil. Call it before the driver starts.
func (d *Dir) RestoreMembers(h Hashes) (placement []byte, err error) {
	if d.journal == nil {
		return nil, nil
	}
	stored, err := d.places.All()
	if err != nil {
		return nil, fmt.Errorf("data directory %s: reading its record of the members: %w", d.path, err)
	}

	source := hashInForce(stored, h)
	placement = withHash(placementOf(stored, source), h.Current)
	parts := memberRecordOf(stored, source)
	if stored[placesCopyKey] != nil && !bytes.Equal(stored[placesKey], stored[placesCopyKey]) {
		// Release 0.1 moved counters without updating the partition headers in the member record.
		d.log.Info("an older release has used the data directory; joining as a new member with the stored counters")
		parts = nil
	}

	d.members.loaded = parts

	// These changes do not wait for the disk, because a full one must not stop the start. They are written
	// together, and no later than anything that this run writes afterwards.
	changes := map[string][]byte{placesKey: placement, placesCopyKey: nil}
	for key := range stored {
		if strings.HasPrefix(key, memberPrefix) || strings.HasPrefix(key, formerPlacesPrefix) {
			changes[key] = nil
		}
	}
	for name, part := range parts {
		changes[memberKey(h.Current)+name] = part
	}
	maps.DeleteFunc(changes, func(key string, value []byte) bool { return bytes.Equal(value, stored[key]) })
	if len(changes) > 0 {
		d.places.PutSoon(changes)
	}
	return placement, nil
}

// hashInForce returns the cluster hash under which the directory's knowledge of the members is stored. There can be
// a choice. Releases up to 0.6 began a new member record for each hash, and often left the old one behind.
// Release 0.7 kept a copy under the recorded hash until a peer had accepted a change.
func hashInForce(stored map[string][]byte, h Hashes) uint64 {
	// The record of the latest run describes the counters as they are now.
	latest := sharedOf(stored[placesKey])
	candidates := []uint64{latest, h.Recorded, h.Current}
	if h.Current == h.Recorded && hasRecordsOf(stored, h.Recorded) {
		// If the latest run had other settings, no peer accepted them, and the operator has now undone them.
		candidates = []uint64{h.Recorded, latest}
	}

	for _, hash := range candidates {
		// Up to release 0.6, a run that its peers rejected left a record that knows of no members.
		if replication.KnowsMembers(memberRecordOf(stored, hash)) {
			return hash
		}
	}
	return candidates[0]
}

// hasRecordsOf reports whether a member record or a former placement is stored under a hash.
func hasRecordsOf(stored map[string][]byte, hash uint64) bool {
	return len(memberRecordOf(stored, hash)) > 0 || stored[formerPlacesKey(hash)] != nil
}

// memberRecordOf returns the parts of the member record for a hash, by name.
func memberRecordOf(stored map[string][]byte, hash uint64) map[string][]byte {
	prefix := memberKey(hash)
	parts := make(map[string][]byte)
	for key, part := range stored {
		if name, ok := strings.CutPrefix(key, prefix); ok {
			parts[name] = part
		}
	}
	return parts
}

// placementOf returns the placement for a hash, or the latest one if there is none.
func placementOf(stored map[string][]byte, hash uint64) []byte {
	latest := stored[placesKey]
	if former := stored[formerPlacesKey(hash)]; former != nil && sharedOf(latest) != hash {
		return former
	}
	return latest
}

// A placement begins with a version byte and the cluster hash.
const (
	hashStart = 1
	hashEnd   = hashStart + 8
)

// sharedOf returns the cluster hash of a placement, or 0 if there is none.
func sharedOf(placement []byte) uint64 {
	if len(placement) < hashEnd {
		return 0
	}
	return binary.BigEndian.Uint64(placement[hashStart:])
}

// withHash returns a copy of a placement with another cluster hash.
func withHash(placement []byte, hash uint64) []byte {
	changed := bytes.Clone(placement)
	if len(changed) >= hashEnd {
		binary.BigEndian.PutUint64(changed[hashStart:], hash)
	}
	return changed
}

// PlacementSaver returns what keeps the placement, nil if there is nothing.
func (d *Dir) PlacementSaver() func(state []byte) {
	if d.journal == nil {
		return nil
	}
	return func(state []byte) {
		records := map[string][]byte{placesKey: state}
		if err := d.places.Put(records); err != nil {
			d.places.PutSoon(records)
			d.log.Error("cannot save the member list; retrying every second",
				"error", err)
		}
	}
}
