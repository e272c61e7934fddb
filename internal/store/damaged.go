package store

import (
	"errors"
	"fmt"
	"io"
	"os"
	"time"

	"github.com/murmurate/murmurate/internal/base/safefile"
)

const (
	// asideMark separates the name of a damaged file from the time at which it was set aside.
	asideMark = ".damaged-"
	asideTime = "20060102T150405"
)

// setAside preserves the damaged file at path under a new, timestamped name, which it returns.
// The original stays in place.
func setAside(path string) (aside string, err error) {
	stamp := path + asideMark + time.Now().UTC().Format(asideTime)
	aside = stamp
	for n := 2; ; n++ {
		taken, err := exists(aside)
		if err != nil {
			return "", err
		}
		if !taken {
			return aside, linkOrCopy(path, aside)
		}
		aside = fmt.Sprintf("%s-%d", stamp, n)
	}
}

// linkOrCopy makes a hard link, or a synced copy on file systems without links.
func linkOrCopy(from, to string) error {
	if os.Link(from, to) == nil {
		return nil
	}
	src, err := os.Open(from) //nolint:gosec // the operator named the directory
	if err != nil {
		return err
	}
	defer func() { _ = src.Close() }() // it was only read

	dst, err := os.OpenFile(to, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600) //nolint:gosec // the same directory
	if err != nil {
		return err
	}
	_, err = io.Copy(dst, src)
	err = errors.Join(err, safefile.Sync(dst), dst.Close())
	if err != nil {
		return errors.Join(err, os.Remove(to))
	}
	return nil
}
