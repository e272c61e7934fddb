package config

// Notes explains the settings of the last valid configuration whose effect may surprise.
// Unlike a warning, a note does not suggest a mistake.
func (w *Watch) Notes() []Fault { return w.notes }
