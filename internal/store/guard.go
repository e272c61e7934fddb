package store

import (
	"bytes"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/murmurate/murmurate/internal/base/safefile"
	"github.com/murmurate/murmurate/internal/store/boltfile"
)

// Releases 0.1 and 0.2 would start without counts if their data file were missing. So a guard takes its
// place: a file with which they cannot start (see boltfile.Guard). Release 0.3 refuses a directory
// that has both such a file and a log.
const (
	// oldName is the data file of those releases.
	oldName = "murmurate.db"
	// guardTarget is the target of the looping link that was the guard of data format 3. On a file
	// system without links, that format had the directory oldName+draftSuffix instead.
	guardTarget = oldName + "/migrated-to-" + logName
)

// oldFile says what a directory has under oldName.
type oldFile int

const (
	noOldFile oldFile = iota
	// oldData is the data file of release 0.1 or 0.2, or any other file that is not a guard.
	oldData
	// staleGuard is a guard that is damaged or of data format 3.
	staleGuard
	currentGuard
)

func examineOldFile(path string) (oldFile, error) {
	target, _ := os.Readlink(path) // anything else is opened below
	if filepath.ToSlash(target) == guardTarget {
		return staleGuard, nil
	}

	f, err := os.Open(path) //nolint:gosec // the operator named the directory
	if errors.Is(err, fs.ErrNotExist) {
		if entries, _ := os.ReadDir(path + draftSuffix); len(entries) > 0 {
			return staleGuard, nil
		}
		return noOldFile, nil
	}
	if err != nil {
		return 0, err
	}
	defer func() { _ = f.Close() }() // it was only read

	start, err := io.ReadAll(io.LimitReader(f, boltfile.GuardBytes))
	switch {
	case err != nil:
		return 0, err
	case bytes.Equal(start, boltfile.Guard()):
		return currentGuard, nil
	case boltfile.WasGuard(start), string(start) == guardTarget: // some tools copy a link as text
		return staleGuard, nil
	}
	return oldData, nil
}

// installGuard replaces whatever is at path with the guard. After an error, path is unchanged.
func installGuard(path string) error {
	return safefile.Write(path, path+".tmp", boltfile.Guard())
}

// writeSynced writes a file and syncs its content, but not its name.
func writeSynced(path string, content []byte) error {
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600) //nolint:gosec // the operator named the directory
	if err != nil {
		return err
	}
	_, err = f.WriteAt(content, 0)
	return errors.Join(err, safefile.Sync(f), f.Close())
}
