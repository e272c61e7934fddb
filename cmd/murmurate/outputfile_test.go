package main

import (
	"os"
	"path/filepath"
	"runtime"
	"testing"
)

func TestReplacesOnlyOnCommit(t *testing.T) {
	dir := t.TempDir()
	path := filepath.Join(dir, "file")
	name := path
	if err := os.WriteFile(path, []byte("old"), 0o644); err != nil {
		t.Fatal(err)
	}
	entries := 1
	if link := filepath.Join(dir, "link"); os.Symlink(path, link) == nil {
		name = link
		entries = 2
	}
	for _, want := range []string{"old", "new"} {
		f, err := createOutput(name)
		if err != nil {
			t.Fatal(err)
		}
		f.Write([]byte("new"))
		if want == "new" {
			if err := f.Commit(); err != nil {
				t.Fatal(err)
			}
		}
		f.Discard()
		got, _ := os.ReadFile(path)
		if left, _ := os.ReadDir(dir); string(got) != want || len(left) != entries {
			t.Errorf("the file has %q, want %q; the directory has %v", got, want, left)
		}
	}
	if info, _ := os.Stat(path); runtime.GOOS != "windows" && info.Mode().Perm() != 0o600 {
		t.Errorf("mode %v", info.Mode())
	}
}

func TestRefusesADirectoryAndAMissingOne(t *testing.T) {
	for _, path := range []string{t.TempDir(), filepath.Join(t.TempDir(), "missing", "file")} {
		if _, err := createOutput(path); err == nil {
			t.Errorf("%s was accepted", path)
		}
	}
}
