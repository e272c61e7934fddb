package rules

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/murmurate/murmurate/internal/resources"
	"github.com/murmurate/murmurate/internal/testkit"
)

func TestFilesMustFitInTheMemory(t *testing.T) { //nolint:paralleltest // measures the memory of the process
	var aliases strings.Builder
	aliases.WriteString("descriptors:\n- key: first\n  descriptors: &shared\n")
	for i := range 400 {
		fmt.Fprintf(&aliases, "  - key: k%d\n", i)
	}
	for i := range 400 {
		fmt.Fprintf(&aliases, "- {key: k%d, descriptors: *shared}\n", i)
	}
	for name, text := range map[string]string{
		"a log":    strings.Repeat("a line of a log: [a, b]\n", 30_000),
		"comments": strings.Repeat("# a comment\n", 1<<20),
		"aliases":  aliases.String(),
	} {
		dir := t.TempDir()
		testkit.Must(t, os.WriteFile(filepath.Join(dir, "edge.yaml"), []byte("domain: edge\n"+text), 0o600))
		w := NewWatch(dir)
		_, err := w.Load(Options{Room: resources.NewRoom(1 << 20)})
		if err == nil || !strings.Contains(err.Error(), "too large to reload") {
			t.Errorf("%s: got %v", name, err)
		}
		if w.Changed() {
			t.Errorf("%s: the refused file counts as changed", name)
		}
	}
}
