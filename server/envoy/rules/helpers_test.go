package rules

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/murmurate/murmurate/internal/testkit"
)

type entry struct{ key, value string }

func (e entry) GetKey() string   { return e.key }
func (e entry) GetValue() string { return e.value }

// entries parses "key=value key=value".
func entries(text string) []entry {
	var list []entry
	for field := range strings.FieldsSeq(text) {
		key, value, _ := strings.Cut(field, "=")
		list = append(list, entry{key, value})
	}
	return list
}

func load(text string) (*Set, error) {
	config, err := Parse("f.yaml", []byte(text))
	if err != nil {
		return nil, err
	}
	return New([]Config{config}, Options{})
}

func mustLoad(t testing.TB, text string) *Set {
	t.Helper()
	set, err := load(text)
	if err != nil {
		t.Fatal(err)
	}
	return set
}

func wantError(t *testing.T, err error, parts ...string) {
	t.Helper()
	if _, ok := errors.AsType[*Error](err); !ok {
		t.Fatalf("got %v, want an *Error with %q", err, parts)
	}
	for _, part := range parts {
		if part == "" || !strings.Contains(err.Error(), part) {
			t.Errorf("error %q lacks %q", err, part)
		}
	}
}

func write(t *testing.T, path, content string) {
	t.Helper()
	testkit.Must(t, os.MkdirAll(filepath.Dir(path), 0o750))
	testkit.Must(t, os.WriteFile(path, []byte(content), 0o600))
}
