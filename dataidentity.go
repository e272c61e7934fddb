package murmurate

import (
	"encoding/json"
	"fmt"
	"slices"

	"github.com/murmurate/murmurate/cluster"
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
	// Stranded is set by the first start with another key.
	Stranded *stranded `json:"stranded,omitempty"`
}

// stranded bounds the records that were written with the recorded key.
type stranded struct {
	// QuotasEnd is when the last of their windows ends, in Unix ns.
	QuotasEnd int64 `json:"quotas_end"`
	// Override is the highest cluster.Override.Counter among them.
	Override uint64 `json:"override"`
}

// checkIdentity compares the node's identity key with the data directory's. The
// directory adopts a new key only when no record of the old one is in force.
func (n *Node) checkIdentity() error {
	if n.data.journal == nil {
		return nil
	}
	bucket := n.data.journal.Bucket(journal.Identity)
	stored, err := n.storedIdentity(bucket)
	if err != nil {
		return fmt.Errorf("data directory %s: reading its identity record: %w", n.options.DataDir, err)
	}
	next := identityRecord{Check: n.identity.Check()}
	if n.hasIdentity(stored) {
		if stored.Stranded != nil {
			n.options.Logger.Warn("the data directory's original identity key is in use again; quota use and overrides recorded with the other key do not apply",
				"data_dir", n.options.DataDir)
		}
	} else if left := n.strandedBy(stored); left != nil {
		next = identityRecord{Check: stored.Check, Shared: stored.Shared, Stranded: left}
		n.data.wrongKey = wrongKeyError(n.options.DataDir, stored)
		n.options.Logger.Error("the identity key does not match the data directory", "error", n.data.wrongKey)
	}
	if next == stored {
		return nil
	}
	value, err := json.Marshal(next)
	bucket.PutSoon(map[string][]byte{identityRecordKey: value}) // a full disk must not stop the start
	return err
}

// storedIdentity returns the zero value if nothing stored tells the key.
func (n *Node) storedIdentity(bucket *journal.Records) (r identityRecord, err error) {
	all, err := bucket.All()
	if err != nil {
		return r, err
	}
	if value := all[identityRecordKey]; value != nil {
		err = json.Unmarshal(value, &r)
		return r, err
	}
	places, err := n.data.places.All()
	return identityRecord{Shared: sharedOf(places[placesKey])}, err
}

// hasIdentity reports whether the node's key is that of r, or r names none.
func (n *Node) hasIdentity(r identityRecord) bool {
	if r.Check != 0 {
		return r.Check == n.identity.Check()
	}
	unlabelled := Options{Label: DefaultLabel}
	return r.Shared == 0 || r.Shared == n.options.shared(n.identity) || r.Shared == unlabelled.shared(n.identity)
}

// strandedBy describes the records of r's key, or returns nil if none is in force.
func (n *Node) strandedBy(r identityRecord) *stranded {
	s, overrides := r.Stranded, n.overrides.All()
	if s == nil {
		s = &stranded{QuotasEnd: n.data.quotasEnd}
		for _, o := range overrides {
			s.Override = max(s.Override, o.Counter)
		}
	}
	if s.QuotasEnd > n.clock.Now().Wall || slices.ContainsFunc(overrides, func(o cluster.Override) bool { return o.Counter <= s.Override }) {
		return s
	}
	return nil
}

func wrongKeyError(dir string, r identityRecord) error {
	cause := "another identity key"
	if r.Check == 0 {
		cause += " (or another cluster.label; if only that changed, start once with the old label)"
	}
	return fmt.Errorf("data directory %s was written with %s, so its quotas and overrides are kept but do not apply: "+
		"set cluster.identity_key to its previous value, or to the previous cluster.secret if it was unset (to %q if both were), and restart; "+
		"to start afresh instead, use an empty data directory", dir, cause, developmentKey)
}
