package clients

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/murmurate/murmurate/e2e/internal/harness"
)

// Every file in docs/gateways is tested, and the page on gateways links to it.
func TestGatewaysPage(t *testing.T) {
	t.Parallel()
	page, err := os.ReadFile("../../docs/guides/gateways.md")
	if err != nil {
		t.Fatal(err)
	}
	files, err := filepath.Glob("../../docs/gateways/*")
	if err != nil {
		t.Fatal(err)
	}
	tested := make(map[string]bool)
	for _, g := range harness.Gateways {
		for _, name := range g.Files {
			tested[name] = true
		}
	}
	if len(files) != len(tested) {
		t.Errorf("%d files in docs/gateways, %d tested", len(files), len(tested))
	}
	for _, file := range files {
		if name := filepath.Base(file); !tested[name] || !strings.Contains(string(page), "](../gateways/"+name+")") {
			t.Errorf("%s is not tested, or the page does not link to it", name)
		}
	}
}
