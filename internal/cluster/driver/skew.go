package driver

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/murmurate/murmurate/internal/base/logsample"
	"github.com/murmurate/murmurate/internal/base/timing"
	"github.com/murmurate/murmurate/internal/cluster/ledger"
	"github.com/murmurate/murmurate/internal/cluster/ownership"
)

// Windows are named by limiter.Instant.Wall, the window time, so all members need the same.
// Each answer to a transport message carries the peer's window time and wall clock, from which the link
// estimates their offsets as in Cristian's algorithm.
//
// A node is established once it has held a lease in its cluster. Any node whose window time
// differs from the median of the established ones steps to it. A newcomer sends a peer no
// heartbeat before it has an answer, so it steps before it is admitted. If nobody is
// established, nodes step to the median of their wall clocks. Established nodes only slew
// towards that median, so no change of members or of wall clocks makes their time jump.

const (
	// syncInterval is the time between comparisons of the clocks while nothing changes.
	syncInterval = time.Second
	// readingLife is how long a reading counts. Clients ask twice in that time.
	readingLife = 10 * time.Second
	// skewLogInterval is the least time between warnings about wrong clocks.
	skewLogInterval = 10 * time.Minute
)

// timestamp is a node's time in an answer. It is zero while the node takes no part.
type timestamp struct {
	Window, System int64 // Unix ns
	Established    int64 // see skew.established
}

func (t *timestamp) code(c *coder) {
	number(c, &t.Window)
	number(c, &t.System)
	number(c, &t.Established)
}

// reading is an estimate of one node's clocks.
type reading struct {
	name string
	// window and system are how far its window time and its wall clock are ahead of this
	// node's Instant.Mono, give or take margin.
	window, system, margin time.Duration
	established            int64
	at                     ownership.Time // 0: there is no reading
}

// current reports whether there is a reading, and it is recent enough to use.
func (r *reading) current(now ownership.Time) bool { return r.at != 0 && now-r.at <= readingLife }

// differs reports whether an offset of r is certainly more than timing.MaxSkew from another.
func (r *reading) differs(offset, other time.Duration) bool {
	return (offset - other).Abs() > timing.MaxSkew+r.margin
}

// skew is the driver's state for clocks.
type skew struct {
	// established is Chain.Founded of the cluster in which the node has held a lease, or 0.
	// Unlike the chain, that outlasts a forced eviction.
	established int64
	compared    ownership.Version // the configuration at the last comparison
	compareAt   ownership.Time
	report      string // see ClockSkew
	warnings    logsample.Sampler[struct{}]
	owner       reading // on a client, the latest of any owner
}

// ClockSkew says which wall clocks are wrong. It is empty if none is known to be.
func (d *Driver) ClockSkew() string {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.skew.report
}

func (d *Driver) timestampLocked() timestamp {
	return timestamp{Window: d.o.Clock.Now().Wall, System: d.o.Clock.System(), Established: d.skew.established}
}

func (d *Driver) ownReadingLocked() reading {
	now := d.o.Clock.Now()
	return reading{
		name:        d.view.Load().Self,
		established: d.skew.established,
		at:          ownership.Time(now.Mono),
		window:      time.Duration(now.Wall - now.Mono),
		system:      time.Duration(d.o.Clock.System() - now.Mono),
	}
}

// noteTimeLocked records the timestamp in the answer to a transport message that left at sent.
func (d *Driver) noteTimeLocked(l *link, sent ownership.Time, t *timestamp) {
	if t.Window == 0 {
		return
	}

	now := d.now()
	old := l.clock

	// The peer read its clocks at some time during the round trip. Assume the middle.
	margin := (now - sent) / 2
	readAt := sent + margin
	l.clock = reading{
		window:      time.Duration(t.Window) - readAt,
		system:      time.Duration(t.System) - readAt,
		margin:      margin,
		established: t.Established,
		at:          now,
	}

	// Compare the clocks at once if the reading says something new, so that a joining node steps its
	// clock before its first heartbeat.
	isFirst := now-old.at > readingLife
	stepped := l.clock.differs(l.clock.window, old.window)
	if isFirst || stepped || old.established != t.Established {
		d.skew.compareAt = 0
	}
}

// syncClockLocked compares the clocks if that is due. It runs before messages are sent.
func (d *Driver) syncClockLocked() {
	r := d.authorityLocked()
	now := d.now()
	s := &d.skew
	config := r.Config(ownership.Primary)
	if s.established != config.Chain.Founded {
		s.established = 0
	}

	if now >= s.compareAt || s.compared != config.Version {
		s.compared = config.Version
		s.compareAt = now + syncInterval
		d.compareClocksLocked(r)
	}
	if s.established == 0 && r.HasLease(ownership.Primary, now) {
		s.established = config.Chain.Founded
	}
}

// compareClocksLocked steps or slews this node's window time towards the cluster's, and reports
// wrong clocks.
func (d *Driver) compareClocksLocked(r *routing) {
	own := d.ownReadingLocked()
	config := r.Config(ownership.Primary)
	// all is what the node reports on, and deciding what it takes its time from.
	all := []reading{own}
	deciding := []reading{own}
	for name, l := range d.links {
		peer := l.clock
		if !peer.current(own.at) {
			continue
		}
		peer.name = name
		if config.Epoch > 0 && peer.established != config.Chain.Founded {
			peer.established = 0 // it has held no lease in this cluster
		}
		all = append(all, peer)
		if own.established == 0 || r.Votes(l.process) {
			deciding = append(deciding, peer)
		}
	}

	voters := len(names(config, ownership.Active)) + len(names(config, ownership.Leaving))
	inMinority := 2*len(deciding) <= voters
	if own.established != 0 && inMinority {
		// The few clocks in reach may be the wrong ones, so change nothing.
		d.reportSkewLocked("")
		return
	}

	window, system := agree(deciding, time.Duration(config.Chain.Founded)-own.at)
	if len(deciding) > 1 && window.differs(window.window, own.window) {
		d.stepClockLocked(window.window, own.window)
	}

	if system.differs(system.system, own.system) {
		d.o.Clock.Follow(int64(system.system))
	} else {
		d.o.Clock.FollowSystem()
	}
	d.reportSkewLocked(describeSkew(all, window, system))
}

// agree returns the reading whose window time the nodes step to, and the one whose wall clock
// they slew towards. Nodes with the same readings get the same result. founded is the offset
// of the time at which the cluster began: a wall clock before that is probably wrong.
func agree(readings []reading, founded time.Duration) (window, system reading) {
	early, late := middle(readings, func(r reading) time.Duration { return r.system })
	// Of two candidates the earlier is safer, because it ends no window.
	system = early
	if early.system < founded && late.system >= founded {
		system = late
	}

	established := slices.DeleteFunc(slices.Clone(readings), func(r reading) bool { return r.established == 0 })
	if len(established) == 0 {
		window = system
		window.window = system.system
		return window, system
	}

	// Of two median window times, take the one that is closer to the wall clocks.
	window, later := middle(established, func(r reading) time.Duration { return r.window })
	if (later.window - system.system).Abs() < (window.window - system.system).Abs() {
		window = later
	}

	// If the wall clocks are evenly split, the cluster stays with those that it is closer to.
	system = early
	if (late.system - window.window).Abs() < (early.system - window.window).Abs() {
		system = late
	}
	return window, system
}

// middle sorts readings and returns the lower and the upper median.
func middle(readings []reading, by func(reading) time.Duration) (lower, upper reading) {
	slices.SortFunc(readings, func(a, b reading) int { return cmp.Compare(by(a), by(b)) })
	return readings[(len(readings)-1)/2], readings[len(readings)/2]
}

// stepClockLocked changes the offset of the window time.
func (d *Driver) stepClockLocked(to, from time.Duration) {
	now := d.o.Clock.Step(int64(to))
	d.log.Info("adjusted the window clock to the cluster's time", "step", (to - from).Round(time.Millisecond).String())
	if to > from {
		return
	}

	// The time has gone back, so the tables and the ledger may have windows that lie in the future.
	for _, t := range d.allTablesLocked() {
		t.SetBack(now)
	}
	d.o.Ledger.Step((*ledger.Machine).ClockSetBack)
}

// describeSkew returns the text for ClockSkew. It names the nodes whose wall clocks differ from the
// agreed one, system, and says whether the agreed window time differs from that too.
func describeSkew(all []reading, window, system reading) string {
	if len(all) < 2 {
		return ""
	}

	var wrong, parts []string
	for _, r := range all {
		r.margin += system.margin
		if r.differs(r.system, system.system) {
			wrong = append(wrong, fmt.Sprintf("the clock of %s is %s", r.name, aheadOrBehind(r.system-system.system)))
		}
	}

	slices.Sort(wrong)
	if len(wrong) > 0 {
		parts = append(parts, strings.Join(wrong, ", ")+adviceSynchronize)
	}

	window.margin += system.margin
	if window.differs(window.window, system.system) {
		parts = append(parts, fmt.Sprintf("the cluster's time for windows is %s, and is corrected by 1 ms per second: "+
			"to correct it at once, stop all nodes and then start them", aheadOrBehind(window.window-system.system)))
	}
	return strings.Join(parts, "; ")
}

const adviceSynchronize = ", compared with the rest of the cluster: synchronize the clocks, for example with NTP"

func aheadOrBehind(offset time.Duration) string {
	if offset < 0 {
		return fmt.Sprint(offset.Abs().Round(time.Second), " behind")
	}
	return fmt.Sprint(offset.Round(time.Second), " ahead")
}

func (d *Driver) reportSkewLocked(report string) {
	d.skew.report = report
	if report == "" {
		return
	}
	if _, due := d.skew.warnings.Due(struct{}{}, time.Now()); due {
		d.log.Warn("clock skew detected", "detail", report)
	}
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
			var l link
			d.noteTimeLocked(&l, sent, &a.Time)
			d.followOwnerLocked(&l.clock)
		})
	}
	return false
}

// followOwnerLocked sets a client's window time by an owner's, and reports if the client's wall
// clock is wrong.
func (d *Driver) followOwnerLocked(owner *reading) {
	own := d.ownReadingLocked()
	d.skew.owner = *owner
	if owner.differs(owner.window, own.window) {
		d.stepClockLocked(owner.window, own.window)
	}

	if !owner.differs(owner.window, own.system) {
		d.o.Clock.FollowSystem()
		d.reportSkewLocked("")
		return
	}

	d.o.Clock.Follow(int64(owner.window))
	d.reportSkewLocked(fmt.Sprintf("the clock of %s is %s%s", own.name, aheadOrBehind(own.system-owner.window), adviceSynchronize))
}
