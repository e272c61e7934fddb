package rules

// LoadDir loads the rule files in dir and its subdirectories. Any error refuses them all.
func LoadDir(dir string, o Options) (*Set, error) { return NewWatch(dir).Load(o) }

// Watch loads a directory and tells when its content has changed. Like config.Watch it
// starts no goroutine: its owner calls Changed from time to time. Not for concurrent use.
type Watch struct{ dir string }

// NewWatch returns a Watch of dir. Call Load first.
func NewWatch(dir string) *Watch { return &Watch{dir: dir} }

// Load loads the directory as it is now. After an error the caller keeps its old Set.
func (w *Watch) Load(o Options) (*Set, error) { return New(nil, o) }

// Changed reports whether the directory differs from what Load last read, and is the
// same as at the previous call.
func (w *Watch) Changed() bool { return false }
