package store

import (
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"runtime"
	"syscall"

	"github.com/murmurate/murmurate/internal/base/safefile"
	"github.com/murmurate/murmurate/internal/store/boltfile"
	"github.com/murmurate/murmurate/internal/store/wal"
)

const (
	// unfinishedName is an empty file in a log that was made from an old data file. Until the guard has
	// replaced that file, an earlier release can still change it, so the log does not count.
	unfinishedName = "unfinished"
)

// prepare ensures that dir has a guard and a log: the existing one, a new one, or one with the records
// of an earlier release's file. The log gets its name before the guard does, so a guard without a log
// means that data was lost.
func prepare(dir string, log *slog.Logger) error {
	path := filepath.Join(dir, logName)
	old := filepath.Join(dir, oldName)
	hasLog, err := exists(path)
	if err != nil {
		return err
	}
	found, err := examineOldFile(old)
	if err != nil {
		return err
	}

	switch {
	case found == oldData:
		err = migrate(old, path, hasLog, log)
	case !hasLog:
		err = prepareEmpty(dir, found != noOldFile, log)
	case found != currentGuard:
		// The node does not depend on the guard, and must start on a full disk.
		if err := installGuard(old); err != nil {
			log.Warn("cannot write the file that keeps earlier releases out; the next start tries again", "file", old, "error", err)
		}
	}
	if err != nil {
		return err
	}

	refusal, err := safefile.TrySyncDir(os.Open, dir)
	if err != nil {
		return err
	}
	if refusal != nil {
		log.Warn("the file system cannot sync a directory, so a power loss can lose stored data; use a local disk to avoid that", "dir", dir, "error", refusal)
	}

	// The guard is on disk now, so a migrated log counts. wal.Open syncs this removal.
	return os.RemoveAll(filepath.Join(path, unfinishedName))
}

// prepareEmpty creates an empty log, unless an interrupted start has left a complete draft.
func prepareEmpty(dir string, guarded bool, log *slog.Logger) error {
	path := filepath.Join(dir, logName)
	if err := syncParents(dir); err != nil {
		return err
	}
	complete, err := wal.Created(path + draftSuffix)
	if err != nil {
		return err
	}
	if complete {
		return adoptDraft(dir)
	}

	if guarded {
		// A guard is installed only after its log, so this directory has had one.
		log.Error("the stored data is missing; starting without it. Peers supply their copies; on a lone node, restore a backup", "dir", path)
		if err := recordLoss(dir, errors.New(logName+" is missing")); err != nil {
			return err
		}
	}
	if err := createDraft(path+draftSuffix, nil); err != nil {
		return err
	}
	return adoptDraft(dir)
}

// adoptDraft makes the complete draft the log, and then installs the guard.
func adoptDraft(dir string) error {
	path := filepath.Join(dir, logName)
	if err := syncDir(path + draftSuffix); err != nil {
		return err
	}
	if err := os.Rename(path+draftSuffix, path); err != nil {
		return err
	}
	if err := syncDir(dir); err != nil {
		return err
	}
	return installGuard(filepath.Join(dir, oldName))
}

// discardUnfinished removes the log at path if an interrupted migration has left it. It reports whether it did.
func discardUnfinished(path string) (bool, error) {
	unfinished, err := exists(filepath.Join(path, unfinishedName))
	if !unfinished {
		return false, err
	}
	draft := path + draftSuffix
	if err := os.RemoveAll(draft); err != nil {
		return false, err
	}

	// The log is renamed first. If it were removed in place, a crash could leave some of its records
	// without the file unfinishedName, and the next start would take them for a finished log.
	if err := os.Rename(path, draft); err != nil {
		return false, err
	}
	if err := syncDir(filepath.Dir(path)); err != nil {
		return false, err
	}
	return true, os.RemoveAll(draft)
}

// createDraft writes records to a new log at the temporary path draft, replacing anything there.
func createDraft(draft string, records changes) error {
	if err := os.RemoveAll(draft); err != nil {
		return err
	}
	return wal.Create(draft, records.records)
}

// migrate writes the intact records of an earlier release's file to a log at path, and then replaces the file.
func migrate(old, path string, hasLog bool, log *slog.Logger) error {
	f, err := openAndLock(old, 0) // as that release does while it runs
	if err != nil {
		return err
	}
	buckets, damage := boltfile.Read(f)
	if runtime.GOOS == "windows" { // Windows cannot replace an open file, which also keeps other processes out
		_ = unlockAndClose(f)
	} else {
		defer func() { _ = unlockAndClose(f) }() // it was only read
	}
	if _, unreadable := errors.AsType[*fs.PathError](damage); unreadable {
		return damage // the operating system's error says nothing about the content
	}

	intact := make(changes)
	count := 0
	for name, records := range buckets {
		intact[Bucket(name)] = records
		count += len(records)
	}

	if hasLog {
		discarded, err := discardUnfinished(path)
		switch {
		case err != nil:
			return err
		case discarded:
			// An earlier migration was interrupted. This one starts again.
		case count == 0 && damage != nil: // most likely a guard that is damaged beyond recognition
			if _, err := setAside(old); err != nil {
				return err
			}
			return installGuard(old)
		default:
			return fmt.Errorf("it has both %s of an earlier release and %s; move the one with outdated counts out of it", oldName, logName)
		}
	}

	aside, err := replaceOldFile(old, intact, damage)
	if err != nil {
		return fmt.Errorf("cannot migrate %s: %w; the file is unchanged, so free space or repair the disk and start again", old, err)
	}

	switch {
	case damage == nil:
		log.Info("migrated the data directory; earlier releases cannot open it any more", "dir", filepath.Dir(old), "records", count)
	case count == 0:
		log.Error("the data file is damaged and nothing was recovered; it was set aside", "file", old, "kept_as", aside, "damage", damage)
	default:
		log.Error("the data file is damaged; it was set aside and its intact records were migrated",
			"file", old, "kept_as", aside, "records_recovered", count, "damage", damage)
	}
	return nil
}

// replaceOldFile replaces the file at old with a log of records. A damaged file is kept as aside.
func replaceOldFile(old string, records changes, damage error) (aside string, err error) {
	dir := filepath.Dir(old)
	draft := filepath.Join(dir, logName+draftSuffix)
	defer func() {
		if err != nil {
			// The old file is unchanged, so the next start makes all of these again.
			_ = os.RemoveAll(aside)
			_ = os.RemoveAll(draft)
			_, _ = discardUnfinished(filepath.Join(dir, logName))
		}
	}()

	if err := createDraft(draft, records); err != nil {
		return "", err
	}
	if err := writeSynced(filepath.Join(draft, unfinishedName), nil); err != nil {
		return "", err
	}

	if damage != nil {
		aside, err = setAside(old)
		if err != nil {
			return aside, err
		}
		if err := recordLoss(dir, fmt.Errorf("%s: %w", oldName, damage)); err != nil {
			return aside, err
		}
	}
	return aside, adoptDraft(dir)
}

func syncDir(dir string) error { return safefile.SyncDir(os.Open, dir) }

// syncParents makes the names of dir and its parents durable, since any of them
// may be new. It stops at one that this process cannot have written to.
func syncParents(dir string) error {
	dir, err := filepath.Abs(dir)
	for err == nil && dir != filepath.Dir(dir) {
		dir = filepath.Dir(dir)
		err = syncDir(dir)
	}
	if errors.Is(err, fs.ErrPermission) || errors.Is(err, syscall.EROFS) {
		return nil
	}
	return err
}
