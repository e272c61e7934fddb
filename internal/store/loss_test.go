package store

import (
	"errors"
	"os"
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

func TestAnUnreadableReportOfLossStaysInForce(t *testing.T) {
	s := &entryStore{journal: &Journal{path: filepath.Join(t.TempDir(), logName)}}
	testkit.Must(t, os.Mkdir(s.lossPath(), 0o700)) // not even root can read a directory as a file
	s.readLoss()
	if s.Loss() == nil {
		t.Error("a read error has hidden the loss")
	}

	s.ClearLoss()
	if err := s.Loss(); err != nil {
		t.Errorf("after the report was deleted: %v", err)
	}
}
