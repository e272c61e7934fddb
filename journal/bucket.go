package journal

import (
	"fmt"

	"go.etcd.io/bbolt"
)

// Bucket names the records of one purpose.
type Bucket string

const (
	// Overrides are those that were set at run time.
	Overrides Bucket = "overrides"
	// Placement is what the node knew of its cluster.
	Placement Bucket = "placement"
	// Identity records which identity key made the stored fingerprints.
	Identity Bucket = "identity"
	// Share is what the node has admitted from its share of durable limits.
	Share Bucket = "share"
)

// sums is the bucket with a sum for each other one.
const sums = "sums"

// Records are those of one bucket.
type Records struct {
	journal *Journal
	name    Bucket
}

// Bucket returns the records of one purpose.
func (j *Journal) Bucket(name Bucket) *Records { return &Records{j, name} }

// All returns all records by their keys.
func (r *Records) All() (map[string][]byte, error) {
	r.journal.mu.Lock()
	defer r.journal.mu.Unlock()
	all := make(map[string][]byte)
	err := r.journal.db.View(func(tx *bbolt.Tx) error {
		b := tx.Bucket([]byte(r.name))
		if b == nil {
			return nil
		}
		return b.ForEach(func(key, sealed []byte) error {
			value, ok := unseal(string(r.name), key, sealed)
			if !ok {
				return fmt.Errorf("a record of %s has been damaged since the file was opened", r.name)
			}
			all[string(key)] = append([]byte{}, value...)
			return nil
		})
	})
	return all, err
}

// Put has made records durable when it returns nil: all of them, or none. A
// nil value takes the record of that key away. Keys are not empty.
func (r *Records) Put(records map[string][]byte) error {
	return r.journal.commit(changes{r.name: records})
}

// PutSoon is like Put, but does not wait. The records are written no later than
// the next Put that succeeds, in any bucket, or by [Journal.Close].
func (r *Records) PutSoon(records map[string][]byte) {
	r.journal.backlog.add(changes{r.name: records})
}
