package config

import (
	"github.com/murmurate/murmurate/config/diff"
	"github.com/murmurate/murmurate/internal/resources"
)

// Watch reloads a configuration and detects changes to its files: the configuration file,
// those of policies_dir, the certificates, and the secrets that _FILE variables name.
//
// It compares contents, so it notices writes, renames, swapped symbolic links (as in
// Kubernetes volumes) and changes on remote file systems alike. It starts no goroutine:
// the caller polls [Watch.Changed]. It is not safe for concurrent use.
type Watch struct {
	source Source
	pipes  pipes  // files that can be read only once
	valid  *files // of the last valid configuration
	loaded *files // of the last load, valid or not
	polled *files // as of the last poll or load

	notes    []Fault
	unsafe   []Fault
	settings []diff.Setting

	forOutline bool // see Outline
}

// NewWatch returns a Watch for s. Call [Watch.Load] before its other methods.
func NewWatch(s Source) *Watch {
	return &Watch{
		source: s,
		pipes:  make(pipes),
		valid:  newFiles(),
		loaded: newFiles(),
		polled: newFiles(),
	}
}

// HasFiles reports whether the last load read any file that can be read again. A pipe
// does not count.
func (w *Watch) HasFiles() bool { return len(w.loaded.contents)+len(w.loaded.lists) > 0 }

// Load reads the source again, like the function [Load].
func (w *Watch) Load() (*Config, error) { return w.Reload(nil) }

// Reload is Load for a node that runs with current. It also returns an error if
// all policies are gone, or if an omitted setting would remove the tokens,
// http.inline_limits: false or http.tls.client_ca. Only an explicit value, such
// as check_tokens: [], removes those. Files that do not fit in what is left of the
// runtime's memory limit are errors too. With a nil current it is the same as Load.
func (w *Watch) Reload(current *Config) (c *Config, err error) {
	w.loaded, w.polled = loadConsistently(func(f *files) { c, err = w.load(f, current) })
	return c, err
}

// maxLoadAttempts bounds the attempts of loadConsistently.
const maxLoadAttempts = 3

// loadConsistently calls load, which reads through f, until no file changes during the
// call. Files that are swapped together, such as a certificate and its key, are then of
// the same version. It returns the state that was loaded and the state afterwards, which
// differ if the files keep changing.
func loadConsistently(load func(f *files)) (loaded, now *files) {
	for range maxLoadAttempts {
		loaded = newFiles()
		load(loaded)
		now = loaded.rescan()
		if now.equal(loaded) {
			break
		}
	}
	return loaded, now
}

func (w *Watch) load(f *files, current *Config) (*Config, error) {
	f.pipes = w.pipes
	if current != nil { // a start has no counters to lose, and must go on working with any file
		f.room = resources.ReloadRoom()
	}
	c, err := w.loadThrough(f, current)
	if err == nil {
		w.valid = f
	} else {
		f.add(w.valid) // the node still uses those certificates, so keep watching them
	}
	return c, err
}

func (w *Watch) loadThrough(f *files, current *Config) (*Config, error) {
	data, err := w.readFile(f)
	if err != nil {
		return nil, &Faults{List: []Fault{{File: w.source.File, Detail: err.Error()}}}
	}
	d := parseDocument(f.room, w.source.File, data)
	d.forOutline = w.forOutline
	next, err := load(d, w.source, f)
	if err == nil && current != nil {
		err = d.checkReload(current, next)
	}
	if err != nil {
		return nil, err
	}
	w.notes = d.notes
	w.unsafe = d.unsafe
	w.settings = d.settings
	return next, nil
}

// readFile reads the configuration file, if there is one.
func (w *Watch) readFile(f *files) ([]byte, error) {
	if w.source.File == "" {
		return nil, nil
	}
	return f.readFileOrPipe(w.source.File)
}

// Changed reports whether a file was modified, added or made unreadable since the last
// load. It reports a change only after two consecutive calls see the same state, because
// an editor may be halfway through a write.
func (w *Watch) Changed() bool {
	now := w.loaded.rescan()
	settled := now.equal(w.polled)
	w.polled = now
	return settled && !now.equal(w.loaded)
}
