package integration

import (
	"bytes"
	"strings"
	"testing"

	"github.com/murmurate/murmurate"
	"github.com/murmurate/murmurate/internal/testkit"
)

// A scheduled backup must not replace a good file with that of a node that has failed to join.
func TestIsolatedNodeRefusesBackupAndRestore(t *testing.T) {
	testkit.FullOnly(t)
	t.Parallel()
	var file bytes.Buffer
	only := start(t, murmurate.Options{Gossip: "127.0.0.1:0", Peer: "127.0.0.1:0"})
	if _, err := only.Backup(t.Context(), &file); err != nil {
		t.Fatal(err)
	}
	node := start(t, murmurate.Options{Gossip: "127.0.0.1:0", Peer: "127.0.0.1:0", Join: []string{"127.0.0.1:1"}})
	if _, err := node.Restore(t.Context(), &file, murmurate.RestoreOptions{}); err == nil || !strings.Contains(err.Error(), "cluster.join") {
		t.Errorf("Restore: %v", err)
	}
	file.Reset()
	if _, err := node.Backup(t.Context(), &file); err == nil || !strings.Contains(err.Error(), "cluster.join") || file.Len() > 0 {
		t.Errorf("Backup: %v, %d bytes", err, file.Len())
	}
}
