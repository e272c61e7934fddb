package journal

import (
	"errors"
	"path/filepath"
	"strings"
	"testing"

	"github.com/murmurate/murmurate/internal/testkit"
)

func TestLossSeparatesItsCauses(t *testing.T) {
	dir := t.TempDir()
	testkit.Must(t, recordLoss(dir, errors.Join(errors.New("a is missing"), errors.New("b is missing"))))
	s := &entryStore{journal: &Journal{path: filepath.Join(dir, logName)}}
	s.readLoss()
	const want = "(a is missing; b is missing)"
	if got := s.Loss(); got == nil || !strings.Contains(got.Error(), want) {
		t.Errorf("got %v, want it to contain %q", got, want)
	}
}
