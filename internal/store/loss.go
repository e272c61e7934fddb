package store

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"
)

const (
	// lossName is a text file that says what data the directory has lost. It outlasts a restart, and
	// an operator can delete it.
	lossName = "murmurate.lost"
	// lossReportedFor is the running time after which a node deletes that file.
	lossReportedFor = 24 * time.Hour
	// lossKey, in runningBucket, holds the running time at which that report began.
	lossKey = "loss"

	// A repair adds the record repairKey to repairBucket. It stays until the ledger has marked its own
	// data as damaged, so that a crash in between does not hide the repair.
	repairBucket Bucket = "repair"
	repairKey    string = "repaired"
)

// recordLoss writes the file lossName. It must precede the repair, after which nothing else shows the loss.
func recordLoss(dir string, cause error) error {
	causes := strings.ReplaceAll(cause.Error(), "\n", "; ") // errors.Join puts each on a line
	text := fmt.Sprintf("the start at %s found stored data damaged or missing (%s)\n", time.Now().UTC().Format(time.RFC3339), causes)
	if err := writeSynced(filepath.Join(dir, lossName), []byte(text)); err != nil {
		return err
	}
	return syncDir(dir)
}

func (s *entryStore) lossPath() string { return filepath.Join(filepath.Dir(s.journal.path), lossName) }

// readLoss updates what Loss returns.
func (s *entryStore) readLoss() {
	text, err := os.ReadFile(s.lossPath())
	if errors.Is(err, fs.ErrNotExist) {
		s.loss.Store(nil)
		return
	}
	if err != nil {
		// Only deleting the file accepts the loss. A lack of file descriptors, for example, must
		// neither hide a report nor invent one.
		if _, statErr := os.Lstat(s.lossPath()); statErr != nil {
			return
		}
		text = fmt.Appendf(nil, "the details cannot be read (%v)", err)
	}

	oneLine := strings.Join(strings.Fields(string(text)), " ")
	loss := fmt.Errorf("counts and overrides may be missing or outdated: %s; restore a backup, or delete %s to accept the loss",
		oneLine, s.lossPath())
	s.loss.Store(&loss)
}

// ageLoss ends the report once it has lasted for lossReportedFor. total is the running time.
func (s *entryStore) ageLoss(total time.Duration) {
	foundAt := s.lossFoundAt.Load()
	if foundAt != nil && total-*foundAt >= lossReportedFor {
		s.ClearLoss()
	}

	var value []byte
	switch reported := s.Loss() != nil; {
	case reported && foundAt == nil:
		value = binary.AppendVarint(nil, int64(total))
	case !reported && foundAt != nil: // the nil value deletes the record
	default:
		return
	}
	s.lossFoundAt.Store(decodeLossTime(value))
	s.journal.Bucket(runningBucket).PutSoon(map[string][]byte{lossKey: value})
}

// decodeLossTime reads the value of lossKey. It returns nil for a deletion.
func decodeLossTime(value []byte) *time.Duration {
	at, length := binary.Varint(value)
	if length <= 0 {
		return nil
	}
	return new(time.Duration(at))
}

// Loss implements ledger.Directory.
func (s *entryStore) Loss() error {
	if loss := s.loss.Load(); loss != nil {
		return *loss
	}
	return nil
}

// ClearLoss implements ledger.Directory.
func (s *entryStore) ClearLoss() {
	if err := os.Remove(s.lossPath()); err != nil && !errors.Is(err, fs.ErrNotExist) {
		s.log.Warn("cannot delete the report of lost data", "error", err)
	}
	s.readLoss()
}
