package store

import "bytes"

// Bucket is the name of a set of records with one purpose.
type Bucket string

const (
	// Overrides holds the overrides that were set at run time.
	Overrides Bucket = "overrides"
	// Placement holds what the node last knew about its cluster.
	Placement Bucket = "placement"
	// Identity records which identity key made the stored fingerprints.
	Identity Bucket = "identity"
	// Share holds what the node has admitted from its share of durable limits.
	Share Bucket = "share"
)

// Records reads and writes the records of one bucket.
type Records struct {
	journal *Journal
	name    Bucket
}

// Bucket returns the records of the named bucket.
func (j *Journal) Bucket(name Bucket) *Records { return &Records{journal: j, name: name} }

// All reads all records from the disk, and returns them by their keys.
func (r *Records) All() (map[string][]byte, error) {
	all := make(map[string][]byte)
	err := r.journal.log.Replay(string(r.name), func(key, value []byte) {
		if value == nil {
			delete(all, string(key))
		} else {
			all[string(key)] = bytes.Clone(value)
		}
	})
	return all, err
}

// Put writes records atomically. They are durable when it returns nil. A nil value deletes its
// key. Keys must not be empty.
func (r *Records) Put(records map[string][]byte) error {
	edits := changes{r.name: records}
	return r.journal.commit(edits.records)
}

// PutSoon is like Put, but does not wait. The records are written no later than
// the next Put that succeeds, in any bucket, or by [Journal.Close].
func (r *Records) PutSoon(records map[string][]byte) {
	r.journal.backlog.add(changes{r.name: records})
}
