package datadir

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"maps"
	"strings"
	"sync"

	"github.com/murmurate/murmurate/internal/cluster/driver"
	"github.com/murmurate/murmurate/internal/cluster/ledger"
	"github.com/murmurate/murmurate/journal"
)

// The keys in journal.Placement.
const (
	// placesKey names the latest placement.
	placesKey = "state"
	// placesCopyKey names a copy of that placement. Release 475bc80 does not update the copy,
	// so the two differ after it has run on the directory.
	placesCopyKey = "copy-of-state"
	// formerPlacesPrefix and a cluster hash name the placement for settings other than the latest.
	formerPlacesPrefix = "state-"
	// memberPrefix and a cluster hash begin the keys of the parts of a member record, which the driver writes.
	memberPrefix = "member-"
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

// memberStore keeps what the directory knows of the cluster's members: the placement and the member record.
//
// A directory has one of each, whatever its label and identity key. But releases up to 0.6 look for them under
// their own cluster hash. So that a rollback finds them, they are stored under the current hash. After a change
// of the settings, they are also stored under the former hash until a peer has accepted the change, because
// the rollback of a mistake undoes the change too.
type memberStore struct {
	ledger.Store
	bucket *journal.Records
	// loaded has the parts of the member record at the start.
	loaded map[string][]byte

	// mu keeps a write under the former hash from following the deletion in dropFormer.
	mu sync.Mutex
	// former is the former hash, or 0 if nothing is stored under one.
	former uint64
	// formerKeys has the keys that have been written for it.
	formerKeys map[string]bool
}

// RestoreMembers takes over the placement and the member record of the last run, even if that had another
// label or identity key. It returns the placement, or nil. Call it before the driver starts.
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
		// Release 475bc80 moves counters without updating the partition headers in the member record.
		d.log.Info("an older release has used the data directory; joining as a new member with the stored counters")
		parts = nil
	}

	s := d.members
	s.loaded = parts
	if h.Recorded != h.Current {
		s.former = h.Recorded
	}

	// These changes do not wait for the disk, because a full one must not stop the start. They are written
	// together, and no later than anything that this run writes afterwards.
	changes := make(map[string][]byte)
	for key := range stored {
		if strings.HasPrefix(key, memberPrefix) || strings.HasPrefix(key, formerPlacesPrefix) {
			changes[key] = nil
		}
	}
	for name, part := range parts {
		changes[memberKey(h.Current)+name] = part
	}
	maps.Copy(changes, placementRecords(placement))

	s.mu.Lock()
	defer s.mu.Unlock()
	maps.Copy(changes, s.formerRecordsLocked(placement, parts))
	maps.DeleteFunc(changes, func(key string, value []byte) bool { return bytes.Equal(value, stored[key]) })
	if len(changes) > 0 {
		s.bucket.PutSoon(changes)
	}
	return placement, nil
}

// hashInForce returns the cluster hash under which the directory's knowledge of the members is stored. There can be
// a choice, because releases up to 0.6 began a new member record for each hash, and often left the old one behind.
func hashInForce(stored map[string][]byte, h Hashes) uint64 {
	// The record of the latest run describes the counters as they are now.
	latest := sharedOf(stored[placesKey])
	candidates := []uint64{latest, h.Recorded, h.Current}
	if h.Current == h.Recorded {
		// If the latest run had other settings, no peer accepted them, and the operator has now undone them.
		candidates = []uint64{h.Recorded, latest}
	}

	for _, hash := range candidates {
		// A run that its peers have rejected leaves a record that knows of no members.
		if driver.KnowsMembers(memberRecordOf(stored, hash)) {
			return hash
		}
	}
	return candidates[0]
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

func placementRecords(placement []byte) map[string][]byte {
	return map[string][]byte{placesKey: placement, placesCopyKey: placement}
}

// PlacementSaver returns what keeps the placement, nil if there is nothing.
func (d *Dir) PlacementSaver() func(state []byte) {
	if d.journal == nil {
		return nil
	}
	return func(state []byte) {
		d.members.updateFormer(state, nil)
		records := placementRecords(state)
		if err := d.places.Put(records); err != nil {
			d.places.PutSoon(records)
			d.log.Error("cannot save the member list; retrying every second",
				"error", err)
		}
	}
}

// LoadState implements ledger.Store. It returns the record that RestoreMembers has chosen, which may
// not be on disk under the driver's key yet.
func (s *memberStore) LoadState(string) (map[string][]byte, error) { return s.loaded, nil }

// SaveState implements ledger.Store.
func (s *memberStore) SaveState(key string, parts map[string][]byte) error {
	s.updateFormer(nil, parts)
	return s.Store.SaveState(key, parts)
}

// updateFormer has the next write store a placement, unless that is nil, and parts of the member record
// under the former hash.
func (s *memberStore) updateFormer(placement []byte, parts map[string][]byte) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if records := s.formerRecordsLocked(placement, parts); len(records) > 0 {
		s.bucket.PutSoon(records)
	}
}

// formerRecordsLocked returns the records for updateFormer, and notes their keys.
func (s *memberStore) formerRecordsLocked(placement []byte, parts map[string][]byte) map[string][]byte {
	if s.former == 0 {
		return nil
	}

	records := make(map[string][]byte)
	if placement != nil {
		records[formerPlacesKey(s.former)] = withHash(placement, s.former)
	}
	for name, part := range parts {
		records[memberKey(s.former)+name] = part
	}
	for key := range records {
		s.formerKeys[key] = true
	}
	return records
}

// dropFormer deletes what is stored under the former hash. After a rollback, release 0.6 would
// not keep it up to date, but would trust it after a change back.
func (s *memberStore) dropFormer() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.former = 0
	deletions := make(map[string][]byte)
	for key := range s.formerKeys {
		deletions[key] = nil
	}
	if len(deletions) > 0 {
		s.bucket.PutSoon(deletions)
	}
}
