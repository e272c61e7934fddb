package decide

import "github.com/murmurate/murmurate/internal/node/denials"

// SetHistory replaces the history while no check runs.
func (e *Engine) SetHistory(h *denials.History) { e.options.History = h }
