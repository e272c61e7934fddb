package node

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/murmurate/murmurate/internal/store"
)

// A node that starts by itself and has no data directory keeps its counters and overrides in a state
// directory. That has the format of a data directory, but no durable counts and no record of members.
// So to other nodes this one has no disk, and nobody waits for anybody after a restart.

// The previous process closes its ports before it has saved its counters. A start waits
// this long for it, and so often tries to lock the directory.
const (
	stateLockWithin = 3 * time.Second
	stateLockPoll   = 50 * time.Millisecond
)

// openSaved returns the directory for the counters that are not durable, and for the overrides.
// The node must also run where it cannot write, so it keeps nothing if the state directory is unusable.
func (n *Node) openSaved() *store.Dir {
	o := &n.options
	if !o.usesStateDir() {
		return n.data
	}

	// Fingerprints depend on the identity key. With a folder for each key, a new secret is no
	// obstacle, and a start that lacks the secret by mistake deletes nothing.
	folder := n.stateFolder()
	earlier, _ := os.ReadDir(o.StateDir) // there may be none
	path := filepath.Join(o.StateDir, folder)
	dir, err := n.openStateDir(path)
	if err != nil {
		o.Logger.Warn("cannot use the state directory, so counts and run-time overrides end with this process; to keep them, set node.data_dir",
			"error", err)
		return n.data
	}

	o.Logger.Info("keeping counts and run-time overrides in the state directory", "dir", path)
	knowsKey := slices.ContainsFunc(earlier, func(e os.DirEntry) bool { return e.Name() == folder })
	if len(earlier) > 0 && !knowsKey {
		o.Logger.Warn("the counts and run-time overrides of earlier runs have another identity key, so they do not apply; "+
			"to get them back, see docs/reference/failures.md#another-identity-key", "dir", o.StateDir)
	}
	return dir
}

func (o *Options) usesStateDir() bool { return o.StateDir != "" && o.DataDir == "" && len(o.Join) == 0 }

// stateFolder names the folder of the node's identity key in the state directory.
func (n *Node) stateFolder() string { return fmt.Sprintf("%016x", n.identity.Check()) }

// hasStateOfKey reports whether an earlier run has used the state directory with the node's identity key.
func (n *Node) hasStateOfKey() bool {
	if !n.options.usesStateDir() {
		return false
	}
	_, err := os.Stat(filepath.Join(n.options.StateDir, n.stateFolder()))
	return err == nil
}

// openStateDir opens a directory that only its owner can enter.
func (n *Node) openStateDir(path string) (*store.Dir, error) {
	if err := os.MkdirAll(path, 0o700); err != nil {
		return nil, err
	}
	// This also fails if another user has created the directory.
	if err := os.Chmod(path, 0o700); err != nil { //nolint:gosec // a directory needs the x bit
		return nil, err
	}

	deadline := time.Now().Add(stateLockWithin)
	for {
		dir, err := store.OpenDir(path, n.clock, n.options.Logger)
		if !errors.Is(err, store.ErrLocked) || time.Now().After(deadline) {
			return dir, err
		}
		time.Sleep(stateLockPoll)
	}
}

// keepsState reports whether the node uses a state directory.
func (n *Node) keepsState() bool { return n.saved != n.data }

// isOnlyOwner reports whether no other member may have counters.
func (n *Node) isOnlyOwner() bool { return len(n.View().Holders) == 0 }
