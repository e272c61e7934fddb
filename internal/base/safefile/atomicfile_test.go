package safefile_test

import (
	"os"
	"runtime"
	"testing"

	"github.com/murmurate/murmurate/internal/base/safefile"
	"github.com/murmurate/murmurate/internal/testkit"
)

// wantOnlyFile checks that the working directory has "file" with the content, and no draft.
func wantOnlyFile(t *testing.T, content string) {
	t.Helper()
	if got := string(testkit.Value(os.ReadFile("file"))); got != content {
		t.Errorf("the file has %q, want %q", got, content)
	}
	if entries := testkit.Value(os.ReadDir(".")); len(entries) != 1 {
		t.Errorf("the directory has %v", entries)
	}
}

func TestReplacesOnlyOnCommit(t *testing.T) {
	for name, begin := range map[string]func(*os.Root) (*safefile.File, error){
		"Create":     func(*os.Root) (*safefile.File, error) { return safefile.Create("file", "draft") },
		"CreateIn":   func(dir *os.Root) (*safefile.File, error) { return safefile.CreateIn(dir, "file", "draft") },
		"CreateTemp": func(*os.Root) (*safefile.File, error) { return safefile.CreateTemp("file", "draft-*") },
	} {
		t.Run(name, func(t *testing.T) {
			t.Chdir(t.TempDir())
			dir := testkit.Value(os.OpenRoot("."))
			defer dir.Close()
			testkit.Must(t, os.WriteFile("file", []byte("old"), 0o644))

			discarded := testkit.Value(begin(dir))
			discarded.WriteString("new")
			discarded.Discard()
			wantOnlyFile(t, "old")

			failed := testkit.Value(begin(dir))
			failed.Close() // makes the sync fail
			if failed.Commit() == nil {
				t.Error("a draft was committed without a sync")
			}
			wantOnlyFile(t, "old")

			committed := testkit.Value(begin(dir))
			committed.WriteString("new")
			failed.Discard() // must not remove the newer draft
			testkit.Must(t, committed.Commit())
			committed.Discard()
			wantOnlyFile(t, "new")

			mode := testkit.Value(os.Stat("file")).Mode()
			if runtime.GOOS != "windows" && mode.Perm() != 0o600 {
				t.Errorf("mode %v", mode)
			}
		})
	}
}

func TestWriteOverwritesAnOldDraft(t *testing.T) {
	t.Chdir(t.TempDir())
	testkit.Must(t, os.WriteFile("draft", []byte("left by a crash"), 0o600))
	testkit.Must(t, safefile.Write("file", "draft", []byte("new")))
	wantOnlyFile(t, "new")
}

func TestFailedRenameRemovesTheDraft(t *testing.T) {
	t.Chdir(t.TempDir())
	testkit.Must(t, os.Mkdir("directory", 0o700))
	if safefile.Write("directory", "draft", nil) == nil {
		t.Error("a directory was replaced")
	}
	if _, err := os.Stat("draft"); err == nil {
		t.Error("the draft is left")
	}
}
