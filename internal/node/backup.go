package node

import (
	"context"
	"errors"
	"io"

	"github.com/murmurate/murmurate/internal/store/backupfile"
)

// errNotJoined keeps a node that has not found its cluster from acting as the whole cluster.
var errNotJoined = errors.New("this node has not reached any node in cluster.join: ask one that has joined, or remove cluster.join if this is the only node")

// Backup writes the quotas and overrides of the whole cluster to w.
func (n *Node) Backup(ctx context.Context, w io.Writer) (backupfile.Summary, error) {
	if n.isolated() {
		return backupfile.Summary{}, errNotJoined
	}
	return n.backups.Backup(ctx, w)
}

// Restore merges a backup into the cluster.
func (n *Node) Restore(ctx context.Context, r io.Reader, o backupfile.RestoreOptions) (backupfile.RestoreReport, error) {
	if n.isolated() {
		return backupfile.RestoreReport{}, errNotJoined
	}
	report, err := n.backups.Restore(ctx, r, o)
	n.renewSpellings(ctx) // also after an error, because some counts may be restored
	if err == nil {
		n.data.ClearLoss()
	}
	return report, err
}

// isolated reports whether the node has seeds but has never reached one.
func (n *Node) isolated() bool {
	return n.members != nil && (n.members.Status().Isolated || n.driver.AwaitsSeeds())
}
