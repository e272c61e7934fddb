package journal

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"go.etcd.io/bbolt"
)

// draftSuffix marks a data file that is still being written.
const draftSuffix = ".new"

// create makes an empty data file. path never names an incomplete one.
func create(path string) error {
	draft := path + draftSuffix
	err := writeDraft(draft, nil)
	if err == nil {
		err = os.Rename(draft, path)
	}
	if err != nil {
		_ = os.Remove(draft) // or the next start does
	}
	return err
}

// replace swaps the file at path for one that holds records, and returns the
// name under which the old file is kept. At every step, path names either the
// old file or a complete and synced new one. After an error it is the old one.
func replace(path string, records changes) (aside string, err error) {
	draft := path + draftSuffix
	defer func() { _ = os.Remove(draft) }() // or the next start does
	if err := writeDraft(draft, records); err != nil {
		return "", err
	}
	if aside, err = setAside(path); err != nil {
		return "", err
	}
	if err = syncDir(filepath.Dir(path)); err == nil {
		err = os.Rename(draft, path)
	}
	if err != nil {
		return "", errors.Join(err, os.Remove(aside))
	}
	return aside, nil
}

// writeDraft writes and syncs a new data file.
func writeDraft(draft string, records changes) error {
	if err := os.Remove(draft); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	db, err := bbolt.Open(draft, 0o600, options(false))
	if err != nil {
		return lockError(err)
	}
	if len(records) > 0 {
		err = db.Update(records.apply)
	}
	return errors.Join(err, db.Close())
}
