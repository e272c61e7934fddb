package journal

import (
	"bytes"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// However often a file is damaged, the newest three stay, and what is none of them.
func TestOldDamagedFilesAreRemoved(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	path := filepath.Join(dir, fileName)
	write := func(name, text string) {
		if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	write(path+".damaged-20200101T000000", "oldest")
	write(path+".damaged-20210101T000000", "older")
	write(path+".damaged-20210101T000000-2", "old")
	write(path+".damaged-to-look-at", "the operator's")
	var log bytes.Buffer
	for _, text := range []string{"first", "second"} {
		write(path, text)
		j, err := Open(dir, slog.New(slog.NewTextHandler(&log, nil)))
		if err != nil {
			t.Fatal(err)
		}
		closed(t, j)
	}
	all, err := filepath.Glob(path + ".damaged-*")
	if err != nil {
		t.Fatal(err)
	}
	var left []string
	for _, name := range all {
		text, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		left = append(left, string(text))
	}
	if want := []string{"old", "first", "second", "the operator's"}; !slices.Equal(left, want) {
		t.Errorf("%q are left, want %q", left, want)
	}
	for _, name := range []string{"20200101T000000", "20210101T000000"} {
		if !strings.Contains(log.String(), `"an older damaged data file was removed" file=`+path+".damaged-"+name+" ") {
			t.Errorf("the log does not say that %s was removed: %s", name, &log)
		}
	}
}

func TestLastDamagedFileWithDataIsKept(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), fileName)
	file, _ := sample(t)
	last := path + ".damaged-20200101T000000"
	if err := os.WriteFile(last, file, 0o600); err != nil {
		t.Fatal(err)
	}
	for range 2 * keptAsides {
		if err := os.WriteFile(path, nil, 0o600); err != nil {
			t.Fatal(err)
		}
		closed(t, opened(t, filepath.Dir(path)))
	}
	if _, err := os.Stat(last); err != nil {
		t.Error(err)
	}
}

func TestLogSaysWhenNothingWasRecovered(t *testing.T) {
	t.Parallel()
	for content, want := range map[string]string{"": "the file is empty", strings.Repeat("x", 1<<16): "invalid file header"} {
		dir := t.TempDir()
		if err := os.WriteFile(filepath.Join(dir, fileName), []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
		var log bytes.Buffer
		j, err := Open(dir, slog.New(slog.NewTextHandler(&log, nil)))
		if err != nil {
			t.Fatal(err)
		}
		closed(t, j)
		if got := log.String(); !strings.Contains(got, "nothing was recovered") || !strings.Contains(got, `damage="`+want+`"`) {
			t.Errorf("want %q, got %s", want, got)
		}
	}
}
