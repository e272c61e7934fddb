package rules

import "github.com/murmurate/murmurate/internal/resources"

// Watch loads a directory and tells when its content has changed. Like config.Watch it
// compares content, so it sees writes, renames and swapped links alike, and it starts no
// goroutine: its owner calls Changed from time to time. Not for concurrent use.
type Watch struct {
	dir string
	// loaded is what Load last read, valid or not, and seen is the latest look.
	loaded, seen *snapshot
	// hadFiles reports whether a Load has succeeded with at least one file.
	hadFiles bool
}

// NewWatch returns a Watch of dir. Call Load first.
func NewWatch(dir string) *Watch {
	return &Watch{dir: dir, loaded: new(snapshot), seen: new(snapshot)}
}

// readings is how often Load reads a directory that keeps changing.
const readings = 3

// Load loads the rule files in the directory and its subdirectories. Any error refuses them
// all, and the caller keeps its old Set.
//
// It refuses a directory that has lost all its files, which is more often a deployment in
// progress than a wish to remove every limit.
func (w *Watch) Load(o Options) (*Set, error) {
	s := w.readAtRest(o.Room)
	if s == nil {
		return nil, w.refuse("changed each time it was read: try again when the update is complete")
	}
	if len(s.files) == 0 && len(s.errors) == 0 {
		if w.hadFiles {
			return nil, w.refuse("has no rule files any more: to remove all limits, leave a file with only a domain")
		}
		s.warnings.addf(w.dir, 0, "has no rule files, so nothing is limited")
	}
	set, err := s.compile(o)
	w.hadFiles = w.hadFiles || (err == nil && len(s.files) > 0)
	return set, err
}

// readAtRest reads until a second look finds the same, so that files that are swapped
// together are of one version. It returns nil if that does not happen.
func (w *Watch) readAtRest(room *resources.Room) *snapshot {
	for range readings {
		s := readFiles(w.dir, room)
		w.seen = readSums(w.dir)
		if s.equal(w.seen) {
			w.loaded = w.seen
			return s
		}
	}
	w.loaded = new(snapshot) // so that Changed reports the files once they are at rest
	return nil
}

func (w *Watch) refuse(detail string) error {
	return &Error{[]Problem{{Source: w.dir, Detail: detail}}}
}

// Changed reports whether the directory differs from what Load last read, and is the
// same as at the previous call. A writer that is halfway through is thus given time.
func (w *Watch) Changed() bool {
	now := readSums(w.dir)
	settled := now.equal(w.seen)
	w.seen = now
	return settled && !now.equal(w.loaded)
}
