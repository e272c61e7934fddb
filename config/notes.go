package config

// Notes explains the settings of the last valid configuration whose effect may surprise.
// Unlike a warning, a note does not suggest a mistake.
func (w *Watch) Notes() []Fault { return w.notes }

const evictAfterPath = "cluster.evict_after"

// defaultEvictAfterNote is not a warning, because the output of "config print" and the example files
// of earlier releases spell out the default, and must pass --strict.
const defaultEvictAfterNote = "5m is the default and counts as not set: a node that is down is evicted after 5m, " +
	"but the smaller side of a network split admits ordinary limits in full after about 15s; " +
	"write 301s to make that side wait five minutes too, or remove the setting"
