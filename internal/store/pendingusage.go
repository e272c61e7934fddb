package store

// pendingBucket has the usage of ordinary limits that the node has yet to report to the owners.
const pendingBucket Bucket = "pending"

// PendingUsage returns the store of that usage, nil if nothing is kept.
func (d *Dir) PendingUsage() *Records {
	if d.journal == nil {
		return nil
	}
	return d.journal.Bucket(pendingBucket)
}
