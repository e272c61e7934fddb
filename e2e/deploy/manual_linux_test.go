package deploy

import (
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/murmurate/murmurate/e2e/internal/harness"
	"github.com/murmurate/murmurate/internal/testkit"
)

var (
	citedPage      = regexp.MustCompile(`docs/[\w/-]+\.md`)
	commandHeading = regexp.MustCompile(`(?m)^## (murmurate.*)$`)
)

// wantManual checks the documentation that a package has beside its binary.
func wantManual(t *testing.T, binary, docDir, manDir string) {
	t.Helper()
	cited := citedPage.FindAllString(harness.ReadFile(t, binary), -1)
	if len(cited) == 0 {
		t.Errorf("found no page of the manual in the messages of %s", binary)
	}
	linked := []string{"LICENSE", "README.md", "CHANGELOG.md", "config.example.yaml", "config.schema.json", "examples/murmurate.yaml"}
	for _, name := range append(cited, linked...) {
		if _, err := os.Stat(filepath.Join(docDir, name)); err != nil {
			t.Errorf("the package lacks %s: %v", name, err)
		}
	}
	wantNoTests(t, docDir)

	reference := harness.ReadFile(t, filepath.Join(docDir, "docs/reference/commands.md"))
	commands := commandHeading.FindAllStringSubmatch(reference, -1)
	if len(commands) == 0 {
		t.Error("found no command in the command reference")
	}
	for _, command := range commands {
		name := strings.ReplaceAll(command[1], " ", "-")
		page := harness.StdoutOf(t, exec.Command("gzip", "--decompress", "--stdout", filepath.Join(manDir, "man1", name+".1.gz")))
		if !strings.Contains(page, ".SH NAME\n"+name+" ") {
			t.Errorf("the man page of %s is about something else:\n%s", name, page)
		}
	}
}

func wantNoTests(t *testing.T, dir string) {
	t.Helper()
	testkit.Must(t, fs.WalkDir(os.DirFS(dir), ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if strings.HasSuffix(name, "_test.go") || entry.Name() == "testdata" {
			t.Errorf("the package contains %s", name)
		}
		return nil
	}))
}
