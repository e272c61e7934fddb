package murmurate

import (
	"context"
	"io"

	"github.com/murmurate/murmurate/internal/backupfile"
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

type (
	// BackupSummary describes a backup: when it was Created, from how many Nodes, how many
	// Quotas, open Receipts, Overrides and PolicyResets it has, and its size in Bytes.
	BackupSummary = backupfile.Summary
	// RestoreOptions are the optional arguments of [Node.Restore]. Progress, if it is not nil,
	// is called after each batch with the number of quotas that are done and their total.
	RestoreOptions = backupfile.RestoreOptions
	// RestoreReport says when a restored backup was Created, and what became of its Quotas,
	// Receipts, Overrides and PolicyResets. Warnings name what has no effect with the current policies.
	RestoreReport = backupfile.RestoreReport
	// RestoreTally counts the records that were Restored, those for which the cluster's own
	// were Kept, and those that had Expired.
	RestoreTally = backupfile.Tally
)

// Backup writes the quotas, durable counters and run-time overrides of the whole cluster to
// w, while checks go on. Any node can do so. The file has the text of keys only for policies with StoreKeys.
//
// If an owner is unreachable or has no majority, Backup retries for ten seconds and then
// fails. After an error, w has received nothing, or a file that Restore refuses.
func (n *Node) Backup(ctx context.Context, w io.Writer) (BackupSummary, error) {
	return n.impl().Backup(ctx, w)
}

// Restore merges a backup into the cluster, which may have any size. Each counter gets the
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
