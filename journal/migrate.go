package journal

import (
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"runtime"
	"syscall"

	"github.com/murmurate/murmurate/journal/internal/boltfile"
	"github.com/murmurate/murmurate/journal/internal/wal"
)

const (
	// oldName is the data file of earlier releases. They start without counts if it is missing,
	// so a symbolic link to guardTarget takes its place. That is a loop, which they refuse.
	oldName     = "murmurate.db"
	guardTarget = oldName + "/migrated-to-" + logName
	// draftSuffix marks a log or a link that does not have its final name yet.
	draftSuffix = ".new"
)

// prepare ensures that dir has a log: the existing one, a new one, or one with the records of an
// earlier release's file. After a crash or an error, dir has either that file or the complete
// log, which may still be a draft.
func prepare(dir string, log *slog.Logger) error {
	path, old := filepath.Join(dir, logName), filepath.Join(dir, oldName)
	draft := path + draftSuffix
	hasLog, err := exists(path)
	if err != nil {
		return err
	}
	target, _ := os.Readlink(old) // if it is not a link, exists checks it below
	guarded, hasOld := filepath.ToSlash(target) == guardTarget, false
	if !guarded {
		if hasOld, err = exists(old); err != nil {
			return err
		}
	}
	switch {
	case hasLog && hasOld:
		return fmt.Errorf("it has both %s of an earlier release and %s; move the one with outdated counts out of it", oldName, logName)
	case hasOld:
		err = migrate(old, draft, log)
	case hasLog && !guarded:
		_ = installGuard(old) // a copy has left the link out; the node does not depend on it
	case !hasLog:
		err = prepareEmpty(old, draft)
	}
	if err == nil {
		err = syncDir(dir)
	}
	if err != nil || hasLog {
		return err
	}
	if err := os.Rename(draft, path); err != nil {
		return err
	}
	return syncDir(dir)
}

// prepareEmpty creates an empty log at the temporary path draft, unless an interrupted start has
// left a complete one. It then keeps earlier releases from starting; see installGuard.
func prepareEmpty(old, draft string) error {
	if err := syncParents(filepath.Dir(old)); err != nil {
		return err
	}
	complete, err := wal.Created(draft)
	if err == nil && !complete {
		err = createDraft(draft, nil)
	}
	if err != nil {
		return err
	}
	return installGuard(old)
}

// createDraft writes records to a new log at the temporary path draft, replacing anything there.
func createDraft(draft string, records changes) error {
	if err := os.RemoveAll(draft); err != nil {
		return err
	}
	return wal.Create(draft, records.records)
}

// migrate writes the intact records of an earlier release's file to a draft, and then replaces the file.
func migrate(old, draft string, log *slog.Logger) error {
	f, err := openLocked(old, 0) // as that release does while it runs
	if err != nil {
		return err
	}
	buckets, damage := boltfile.Read(f)
	if runtime.GOOS == "windows" { // Windows cannot replace an open file, which also keeps other processes out
		_ = closeLocked(f)
	} else {
		defer func() { _ = closeLocked(f) }() // it was only read
	}
	if _, unreadable := errors.AsType[*fs.PathError](damage); unreadable {
		return damage // the operating system's error says nothing about the content
	}
	intact, count := make(changes), 0
	for name, records := range buckets {
		intact[Bucket(name)] = records
		count += len(records)
	}

	aside := ""
	if err = createDraft(draft, intact); err == nil && damage != nil {
		aside, err = setAside(old)
	}
	if err == nil {
		err = syncDir(filepath.Dir(old))
	}
	if err == nil {
		err = installGuard(old)
	}
	if err != nil {
		_, _ = os.RemoveAll(draft), os.RemoveAll(aside) // the next start makes new ones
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

// installGuard replaces the file at old, if there is one, with a link that keeps earlier
// releases from starting. After an error, that file is unchanged.
func installGuard(old string) error {
	draft := old + draftSuffix
	if info, err := os.Lstat(draft); err == nil && !info.IsDir() {
		_ = os.Remove(draft) // if it stays, Symlink fails
	}
	err := os.Symlink(guardTarget, draft)
	if err == nil {
		return os.Rename(draft, old)
	}
	if !errors.Is(err, errors.ErrUnsupported) && !errors.Is(err, fs.ErrPermission) && !errors.Is(err, fs.ErrExist) && runtime.GOOS != "windows" {
		return err
	}
	// Without links, only release 069f779 can be stopped: it fails if it cannot remove its own draft.
	if err := os.MkdirAll(filepath.Join(draft, filepath.Base(guardTarget)), 0o700); err != nil {
		return err
	}
	if err := errors.Join(syncDir(draft), syncDir(filepath.Dir(old))); err != nil {
		return err
	}
	return os.RemoveAll(old)
}

func syncDir(dir string) error { return wal.SyncDir(os.Open, dir) }

// syncParents makes the names of dir and its parents durable, since any of them
// may be new. It stops at one that this process cannot have written to.
func syncParents(dir string) error {
	dir, err := filepath.Abs(dir)
	for err == nil && dir != filepath.Dir(dir) {
		dir = filepath.Dir(dir)
		err = syncDir(dir)
	}
	for _, foreign := range []error{fs.ErrPermission, errors.ErrUnsupported, syscall.EINVAL, syscall.EROFS} {
		if errors.Is(err, foreign) {
			return nil
		}
	}
	return err
}
