package murmurate

import (
	"context"
	"io"

	"github.com/murmurate/murmurate/internal/store/backupfile"
)

// The reasons for which [Node.Restore] refuses a file. Nothing has changed after either.
var (
	// ErrInvalidBackup means that the file is not a backup, is truncated or damaged, has a newer
	// format, or contains an invalid record.
	ErrInvalidBackup = backupfile.ErrInvalid
	// ErrBackupIdentity means that the file is from a cluster with another Options.IdentityKey,
	// or with another Options.Secret if that is unset.
	ErrBackupIdentity = backupfile.ErrIdentity
)

// BackupSummary describes a backup. It has these fields:
//
//	Created      time.Time // the cluster's time when the backup began
//	Nodes        int       // how many nodes owned keys
//	Quotas       int64     // counters: one for each key and limit
//	Receipts     int64     // open receipts of durable limits: one for each check and policy
//	Overrides    int       // run-time overrides
//	PolicyResets int       // policies that had been reset as a whole
//	Bytes        int64     // the size of the file
type BackupSummary = backupfile.Summary

// RestoreOptions are the optional arguments of [Node.Restore]. There is one field:
//
//	// Progress, if it is not nil, is called after each batch of quotas.
//	Progress func(done, total int64)
type RestoreOptions = backupfile.RestoreOptions

// RestoreReport says what became of the records of a backup, with a [RestoreTally] for each kind.
// It has these fields:
//
//	Created      time.Time // when the backup was made
//	Quotas       RestoreTally
//	Receipts     RestoreTally
//	Overrides    RestoreTally
//	PolicyResets RestoreTally
//	Warnings     []string // such as what has no effect with the current policies
type RestoreReport = backupfile.RestoreReport

// RestoreTally counts the records of one kind by their outcome. It has these fields:
//
//	Restored int64 // they have changed the cluster
//	Kept     int64 // the cluster has kept its own, such as a count that was at least as high
//	Expired  int64 // they were skipped, because their period or lifetime had ended
type RestoreTally = backupfile.Tally

// Backup writes the quotas, durable counters and run-time overrides of the whole cluster to
// w, while checks go on. Any node can do so. The file has the text of keys only for policies with StoreKeys.
//
// If an owner is unreachable or has no majority, Backup retries for ten seconds and then
// fails. After an error, w has received nothing, or a file that Restore refuses.
func (n *Node) Backup(ctx context.Context, w io.Writer) (BackupSummary, error) {
	return n.impl().Backup(ctx, w)
}

// Restore merges a backup into the cluster, which may have any size. If the cluster began after the
// backup was made, the backup's usage is added, once. Otherwise each counter gets the
// higher of its count and the backup's. An override is added unless its key has one. Periods
// that are no longer kept and expired overrides are skipped. docs/guides/backup.md has the complete rules.
//
// Restore reads and verifies all of r before it changes anything. It keeps a file of more than
// 1 MiB in Options.DataDir, or without one in os.TempDir. When it returns nil, the owners and
// standbys have the data, on disk if it is durable. After an error other than [ErrInvalidBackup]
// and [ErrBackupIdentity], part of the backup may have been merged: call Restore again.
func (n *Node) Restore(ctx context.Context, r io.Reader, o RestoreOptions) (RestoreReport, error) {
	return n.impl().Restore(ctx, r, o)
}
