package harness

import (
	"strings"
	"testing"
)

// Rows runs the subtests that a user of e2e/long/run selects by name. The test fails if the
// selection matches none of them, where go test by itself would pass.
type Rows struct {
	t       *testing.T
	names   []string
	matched bool
}

// NewRows returns the rows of t. Call it after anything that can skip the test.
func NewRows(t *testing.T) *Rows {
	r := &Rows{t: t}
	t.Cleanup(func() {
		if !r.matched {
			t.Errorf("no row matches; choose from these:\n%s", strings.Join(r.names, "\n"))
		}
	})
	return r
}

// Run is t.Run for one row.
func (r *Rows) Run(name string, play func(*testing.T)) {
	r.names = append(r.names, name)
	r.t.Run(name, func(t *testing.T) {
		r.matched = true
		play(t)
	})
}
