package journal

import (
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

const (
	// asideMark is between a file's name and when it was set aside.
	asideMark = ".damaged-"
	asideTime = "20060102T150405"
	// keptAsides is how many damaged files stay, the newest.
	keptAsides = 3
)

// setAside gives the file at path a second name.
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
	if err = errors.Join(err, dst.Sync(), dst.Close()); err != nil {
		return errors.Join(err, os.Remove(to))
	}
	return nil
}

// holdsData reports whether a counter or an override can be recovered from a file.
func holdsData(path string) bool {
	whole, _ := read(path) // it is known to be damaged
	return len(whole[string(counterBucket)])+len(whole[string(Overrides)]) > 0
}

// removeAsides removes the oldest of the files that were set aside from path. It
// never removes newest, nor a file with data unless a newer one also has some.
func removeAsides(path, newest string, log *slog.Logger) {
	entries, err := os.ReadDir(filepath.Dir(path))
	if err != nil {
		log.Warn("cannot list older damaged data files to remove them", "error", err)
		return
	}
	var older []string // by age, as they are by name but for those of one second
	for _, e := range entries {
		if other := filepath.Join(filepath.Dir(path), e.Name()); other != newest && isAside(path, other) {
			older = append(older, other)
		}
	}
	slices.Sort(older)
	for i, old := range older[:max(0, len(older)-(keptAsides-1))] {
		if !holdsData(newest) && !slices.ContainsFunc(older[i+1:], holdsData) && holdsData(old) {
			continue
		}
		if err := os.Remove(old); err != nil {
			log.Warn("an older damaged data file cannot be removed", "file", old, "error", err)
			continue
		}
		log.Info("an older damaged data file was removed", "file", old, "kept", keptAsides)
	}
}

// isAside reports whether name is one that setAside gives, and not an operator's
// own copy.
func isAside(path, name string) bool {
	when, ok := strings.CutPrefix(name, path+asideMark)
	when, _, _ = strings.Cut(when, "-")
	_, err := time.Parse(asideTime, when)
	return ok && err == nil
}
