package datadir

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"github.com/murmurate/murmurate/internal/cluster/overrides"

	"github.com/murmurate/murmurate/journal"
)

// identityRecordKey names the one record of journal.Identity.
const identityRecordKey = "key"

// identityRecord says which identity key made the fingerprints in a data directory.
type identityRecord struct {
	// Check is the key's cluster.Identity.Check.
	Check uint64 `json:"check,omitempty"`
	// Shared stands in for Check in a directory that was written before the key
	// was recorded. It is the placement's hash, which covers the label as well.
	Shared uint64 `json:"shared,omitempty"`
	// Rotated is set once the node has run with this key during a secret rotation.
	Rotated bool `json:"rotated,omitempty"`
	// Stranded is set by the first start with another key.
	Stranded *stranded `json:"stranded,omitempty"`
}

// stranded bounds the records that were written with the recorded key.
type stranded struct {
	// QuotasEnd is when the last of their windows ends, in Unix ns.
	QuotasEnd int64 `json:"quotas_end"`
	// Override is the highest overrides.Override.Counter among them.
	Override uint64 `json:"override"`
}

// Key describes the identity key that a node runs with.
type Key struct {
	// Check is the key's cluster.Identity.Check.
	Check uint64
	// ClusterHashes are the hashes that a placement written with this key may have.
	ClusterHashes []uint64
	// Default is the key of a node without a secret. An error message names it.
	Default string
	// Pinned is set if the key is configured instead of derived from the secret.
	Pinned bool
	// Rotating is set if the node has a secondary secret.
	Rotating bool
}

// GuardIdentity returns an error if a secret rotation would change the identity key
// of the directory's records by mistake: the key differs during the rotation, or is
// not pinned after it. It writes nothing. Call it before [Dir.LoadSnapshot], which
// discards the saved counters of another key.
func (d *Dir) GuardIdentity(key Key) error {
	if d.journal == nil {
		return nil
	}
	stored, err := d.storedIdentity(d.journal.Bucket(journal.Identity))
	if err != nil {
		return fmt.Errorf("data directory %s: reading its identity record: %w", d.path, err)
	}
	mistake := key.Rotating || (stored.Rotated && !key.Pinned)
	// With Stranded set the key changed before this start, and Trouble reports that.
	if !mistake || key.matches(stored) || stored.Stranded != nil || !d.hasFingerprints() {
		return nil
	}
	return fmt.Errorf("data directory %s was written with another identity key, and starting would lose its counters and overrides: "+
		"set cluster.identity_key to the output of `murmurate config identity-key` for the previous configuration, "+
		"and keep it after the rotation; to start afresh instead, use an empty data directory", d.path)
}

// hasFingerprints reports whether the directory may hold counters or overrides.
func (d *Dir) hasFingerprints() bool {
	if _, err := os.Lstat(filepath.Join(d.path, snapshotName)); err == nil || d.stored > 0 {
		return true
	}
	overrides, err := d.overrides.All()
	return err != nil || len(overrides) > 0
}

// CheckIdentity compares the node's identity key with the data directory's. The
// directory adopts a new key only when no record of the old one is in force.
// overrides are those in force. A mismatch is logged and shows in Trouble.
func (d *Dir) CheckIdentity(key Key, inForce []overrides.Override) error {
	if d.journal == nil {
		return nil
	}
	bucket := d.journal.Bucket(journal.Identity)
	stored, err := d.storedIdentity(bucket)
	if err != nil {
		return fmt.Errorf("data directory %s: reading its identity record: %w", d.path, err)
	}
	next := identityRecord{Check: key.Check, Rotated: key.Rotating}
	if key.matches(stored) {
		next.Rotated = next.Rotated || stored.Rotated
		if stored.Stranded != nil {
			d.log.Warn("the data directory's original identity key is in use again; quota use and overrides recorded with the other key do not apply",
				"data_dir", d.path)
		}
	} else if left := d.strandedBy(stored, inForce); left != nil {
		next = identityRecord{Check: stored.Check, Shared: stored.Shared, Stranded: left}
		d.wrongKey = wrongKeyError(d.path, stored, key.Default)
		d.log.Error("the identity key does not match the data directory", "error", d.wrongKey)
	}
	if next == stored {
		return nil
	}
	value, err := json.Marshal(next)
	bucket.PutSoon(map[string][]byte{identityRecordKey: value}) // a full disk must not stop the start
	return err
}

// storedIdentity returns the zero value if nothing stored tells the key.
func (d *Dir) storedIdentity(bucket *journal.Records) (r identityRecord, err error) {
	all, err := bucket.All()
	if err != nil {
		return r, err
	}
	if value := all[identityRecordKey]; value != nil {
		err = json.Unmarshal(value, &r)
		return r, err
	}
	places, err := d.places.All()
	return identityRecord{Shared: sharedOf(places[placesKey])}, err
}

// matches reports whether the node's key is that of r, or r names none.
func (key Key) matches(r identityRecord) bool {
	if r.Check != 0 {
		return r.Check == key.Check
	}
	return r.Shared == 0 || slices.Contains(key.ClusterHashes, r.Shared)
}

// strandedBy describes the records of r's key, or returns nil if none is in force.
func (d *Dir) strandedBy(r identityRecord, inForce []overrides.Override) *stranded {
	s := r.Stranded
	if s == nil {
		s = &stranded{QuotasEnd: d.quotasEnd}
		for _, o := range inForce {
			s.Override = max(s.Override, o.Counter)
		}
	}
	if s.QuotasEnd > d.clock.Now().Wall || slices.ContainsFunc(inForce, func(o overrides.Override) bool { return o.Counter <= s.Override }) {
		return s
	}
	return nil
}

func wrongKeyError(dir string, r identityRecord, defaultKey string) error {
	cause := "another identity key"
	if r.Check == 0 {
		cause += " (or another cluster.label; if only that changed, start once with the old label)"
	}
	return fmt.Errorf("data directory %s was written with %s, so its quotas and overrides are kept but do not apply: "+
		"set cluster.identity_key to its previous value, or to the previous cluster.secret if it was unset (to %q if both were), and restart; "+
		"to start afresh instead, use an empty data directory", dir, cause, defaultKey)
}
