package harness

import (
	"os"
	"path/filepath"
	"testing"
)

// TempFile is a file that holds a configuration.
func TempFile(t *testing.T, config string) string {
	t.Helper()
	file := filepath.Join(t.TempDir(), "murmurate.yaml")
	if err := os.WriteFile(file, []byte(config), 0o600); err != nil {
		t.Fatal(err)
	}
	return file
}

// WriteFile writes a file that all users can read.
func WriteFile(t *testing.T, path, text string) {
	t.Helper()
	if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
		t.Fatal(err)
	}
}

// ReadFile returns the text of a file.
func ReadFile(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// Configured returns the setup of a node with a configuration file.
func Configured(t *testing.T, text string) Setup {
	t.Helper()
	return Setup{Args: []string{"--config", TempFile(t, text)}}
}
