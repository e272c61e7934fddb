package limiter_test

import (
	"github.com/murmurate/murmurate/limiter"
)

// tablesOfBothModes returns a node's table, and one that does not forget.
func tablesOfBothModes(o limiter.TableOptions) []*limiter.Table {
	return []*limiter.Table{limiter.NewNodeTable(o), limiter.NewTable(o)}
}
