package driver

import (
	"github.com/murmurate/murmurate/internal/cluster/ledger"
	"github.com/murmurate/murmurate/limiter"
)

// ClockSkew says which wall clocks are wrong. It is empty if none is known to be.
func (d *Driver) ClockSkew() string {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.clockSync.report
}

// clockSetBackLocked corrects the tables and the ledger, which may now have windows that lie in the future.
func (hs *holdings) clockSetBackLocked(now limiter.Instant) {
	for _, t := range hs.allTablesLocked() {
		t.SetBack(now)
	}
	hs.o.Ledger.Step((*ledger.Machine).ClockSetBack)
}
