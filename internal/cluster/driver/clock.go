package driver

import (
	"time"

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
func (d *Driver) clockSetBackLocked(now limiter.Instant) {
	for _, t := range d.allTablesLocked() {
		t.SetBack(now)
	}
	d.o.Ledger.Step((*ledger.Machine).ClockSetBack)
}

// pollTime synchronizes a client's clock with the owners' until Close. A client needs the cluster's
// time to date its receipts.
func (d *Driver) pollTime() {
	retry := pollInterval
	for {
		pause := readingLife / 2
		if !d.askTime() {
			pause = retry
			retry = min(2*retry, syncInterval)
		}
		select {
		case <-d.ctx.Done():
			return
		case <-time.After(pause):
		}
	}
}

// askTime asks one reachable owner for the time, and adopts it if that owner is established. It reports
// whether it has done so.
func (d *Driver) askTime() bool {
	v := d.view.Load()
	for name, peer := range v.Sessions {
		if !v.Reaches(name) {
			continue
		}

		sent := d.now()
		a, ok := d.query(peer, new(header))
		if !ok || a.Time.Established == 0 {
			return false
		}
		return d.update(func() {
			var owner reading
			d.clockSync.noteTime(&owner, sent, &a.Time)
			d.clockSync.followOwner(&owner)
		})
	}
	return false
}
