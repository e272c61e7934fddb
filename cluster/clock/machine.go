package clock

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/murmurate/murmurate/internal/timing"
)

const (
	// readingInterval is the age at which an owner renews its reading of a peer.
	readingInterval = time.Second
	// formerLife is how long a node may return to a timeline that it has left.
	formerLife = time.Hour
)

// Machine chooses one node's window time. The zero value is a node that has just started.
type Machine struct {
	// Name is the node's name, for reports.
	Name string

	// established, timeline and stopped are as in Stamp.
	established, timeline int64
	stopped               bool
	// former is the node's own reading from when it last left a timeline.
	former reading
	// lostTo is the node whose time it took then.
	lostTo string
	// own is its own reading after the last step.
	own reading
	// target is the offset towards which its window time slews.
	target time.Duration

	peers map[string]reading
}

// Cluster is what the ownership protocol knows at a step.
type Cluster struct {
	// Client is set in the client role, in which Votes is the only other field.
	Client bool
	// Founded is Chain.Founded of the node's configuration, or 0.
	Founded int64
	// Leased is set while the node has an ownership lease.
	Leased bool
	// Size is the number of voters.
	Size int
	// Votes has an entry for each owner that the node has a link to, and for the node itself if it is an
	// owner. It is true for a voter. A client takes each owner for one.
	Votes map[string]bool
}

// Output says what to do with the node's clock. Offsets count from the monotonic time.
type Output struct {
	// Jump is set if the window time must jump to the offset Window.
	Jump   bool
	Window time.Duration
	// From now on it slews towards the node's system clock if FollowSystem is set, or else towards Target.
	FollowSystem bool
	Target       time.Duration
	// Report says which clocks are wrong, and what to do. It is empty if none is known to be.
	Report string
}

// Stamp returns what the node tells others.
func (m *Machine) Stamp(now Clocks) Stamp {
	return Stamp{Window: now.Window, System: now.System, Established: m.established, Timeline: m.timeline, Stopped: m.stopped}
}

// Established returns Stamp.Established.
func (m *Machine) Established() int64 { return m.established }

// NoteAnswer records an owner's answer to a message that left at the monotonic time sent. It reports
// whether the answer says something new, so that Step is due at once.
func (m *Machine) NoteAnswer(name string, s Stamp, sent, now time.Duration) (news bool) {
	if s.Window == 0 || now-sent > ReadingLife {
		return false
	}
	return m.note(newReading(name, s, sent, now))
}

// NoteClient is NoteAnswer for the stamp in a client's question. Its delay is unknown, but can only
// make the client seem behind. It is used only if the client has kept running and the owners have not.
func (m *Machine) NoteClient(name string, s Stamp, now time.Duration) (news bool) {
	r := newReading(name, s, now, now)
	r.client = true
	if s.Timeline == 0 || s.Timeline != m.timeline || !r.leads(m.own) {
		delete(m.peers, name)
		return false
	}
	return m.note(r)
}

func (m *Machine) note(r reading) (news bool) {
	old, known := m.peers[r.name]
	steady := known && !old.expired(r.at) && !r.differs(r.window, old.window)
	if steady {
		r.steadySince = old.steadySince
	}
	if m.peers == nil {
		m.peers = make(map[string]reading)
	}
	m.peers[r.name] = r

	justConfirmed := old.steadyFor() < confirmAfter && r.steadyFor() >= confirmAfter
	return !steady || justConfirmed || old.established != r.established || old.timeline != r.timeline
}

// WantsAnswer reports whether the next message to an owner should ask for its stamp.
func (m *Machine) WantsAnswer(name string, now time.Duration) bool {
	r := m.peers[name]
	inOneChain := r.established != 0 && r.established == m.established
	return !inOneChain || now-r.at >= readingInterval || r.leads(m.own)
}

// Disagrees reports whether a peer's window time was far from this node's at the last step.
func (m *Machine) Disagrees() bool {
	for _, r := range m.peers {
		if r.leads(m.own) || m.own.leads(r) {
			return true
		}
	}
	return false
}

// Step compares the clocks. The caller applies the result before it calls another method.
func (m *Machine) Step(now Clocks, c Cluster) Output {
	if m.established != c.Founded {
		m.established = 0
	}
	m.readOwnClocks(now, c)
	if c.Client {
		m.adoptOwnersTimeline()
	}
	out := m.compare(c, m.readings(c))

	if c.Leased {
		m.established = c.Founded
		if m.timeline == 0 {
			m.beginTimeline()
		}
	}
	return out
}

// adoptOwnersTimeline gives a client the timeline of the owner that has most recently shown its time.
// Owners do not hear of a client's timeline, so they would not take it even if it were the older one.
func (m *Machine) adoptOwnersTimeline() {
	var newest reading
	for _, r := range m.peers {
		agrees := r.timeline != 0 && !r.leads(m.own) && !m.own.leads(r)
		if agrees && cmp.Or(cmp.Compare(r.at, newest.at), cmp.Compare(r.name, newest.name)) > 0 {
			newest = r
		}
	}
	m.timeline = cmp.Or(newest.timeline, m.timeline)
	m.own.timeline = m.timeline
}

// beginTimeline makes the node's window time a timeline of its own.
func (m *Machine) beginTimeline() {
	m.timeline = cmp.Or(int64(m.own.at+m.own.window), 1)
	m.own.timeline = m.timeline
}

func (m *Machine) readOwnClocks(now Clocks, c Cluster) {
	window := now.Window - now.Mono
	hasSlept := m.own.at != 0 && window-m.own.window > maxDrift
	if hasSlept {
		// The clock has added a sleep to the window time. Older readings lack it.
		maps.DeleteFunc(m.peers, func(_ string, r reading) bool { return r.window < window-maxDrift })
		m.target = window
	}
	if now.System >= now.Window-timing.MaxSkew {
		m.stopped = false
	}

	m.own = newReading(m.Name, m.Stamp(now), now.Mono, now.Mono)
	m.own.votes = c.Votes[m.Name]
	m.own.client = c.Client
}

// readings returns the readings that count, with the node's own first. It forgets outdated ones.
func (m *Machine) readings(c Cluster) []reading {
	all := append(make([]reading, 0, 1+len(m.peers)), m.own)
	for name, r := range m.peers {
		votes, linked := c.Votes[name]
		if r.expired(m.own.at) || (!linked && !r.client) {
			delete(m.peers, name)
			continue
		}
		r.votes = votes

		// A host that resumes several machines may advance their clocks one after another. A node that
		// caught up in between would get the time twice, and then lead all others astray.
		unconfirmed := m.timeline != 0 && r.timeline == m.timeline && r.leads(m.own) && r.steadyFor() < confirmAfter
		if !unconfirmed {
			all = append(all, r)
		}
	}
	slices.SortFunc(all[1:], func(a, b reading) int { return cmp.Compare(a.name, b.name) })
	return all
}

// compare applies the rules to all readings.
func (m *Machine) compare(c Cluster, all []reading) (out Output) {
	now := m.own.at
	voters := only(all, func(r reading) bool { return r.votes })
	// The few clocks that a minority reaches may be the wrong ones.
	inMinority := m.established != 0 && 2*len(voters) <= c.Size

	clocks := credibleClocks(all, now)
	chosen := m.choose(c, all, clocks, max(c.Size-len(voters), 0))
	if m.timeline != 0 && len(voters) > 0 {
		clocks = credibleClocks(voters, now)
	}

	window := m.own
	if chosen != nil {
		earlier, _ := medians(clocks, bySystem)
		window = chosen.time(earlier.system)
	} else if len(all) > 1 {
		window = startingTime(clocks, time.Duration(c.Founded)-now)
	}

	mayBeDrift := !window.leads(m.own) && !m.own.leads(window)
	holds := inMinority && mayBeDrift
	out.Jump = window.differs(window.window, m.own.window) && !holds
	out.Window = window.earliest() // a node that overshot would seem to be the one that kept running
	hasCaughtUp := out.Jump && !mayBeDrift && chosen != nil && chosen.began == m.timeline
	m.enter(chosen, window, out)

	switch {
	case hasCaughtUp:
		m.stopped = true
		clear(m.peers) // they may be from before the suspension
	case c.Client:
		m.aimAt(window, window.window)
		out.Report = describeClient(all, window)
	case inMinority:
		m.aimAt(m.own, m.target) // as before, even if the node's own clock jumps
	default:
		// A node that has yet to catch up was suspended, and its system clock probably was too.
		clocks = prefer(clocks, func(r reading) bool { return r.timeline != window.timeline || !window.leads(r) })

		// If the system clocks are evenly split, the cluster stays with those that it is closer to.
		system := medianNear(clocks, bySystem, window.window)
		m.aimAt(system, system.system)
		out.Report = describe(all, window, system)
	}
	out.Target = m.target
	out.FollowSystem = m.target == m.own.system
	return out
}

// choose returns the timeline that the node is to have, or nil if it knows none.
func (m *Machine) choose(c Cluster, all, clocks []reading, unheard int) *timeline {
	now := m.own.at
	candidates := all
	if c.Client {
		// A client dates receipts for the owners, so it cannot keep a timeline that they have given up.
		ownersHaveIt := slices.ContainsFunc(all[1:], func(r reading) bool { return r.timeline == m.timeline })
		if !ownersHaveIt && len(all) > 1 {
			candidates = all[1:]
		}
	} else if unheard == 0 && m.wasRightBefore(clocks) {
		candidates = append(slices.Clip(all), m.former)
	}

	timelines := timelinesOf(candidates)
	if len(timelines) == 0 {
		return nil
	}
	chosen := chooseTimeline(timelines, clocks, unheard, c.Founded, now)

	isNewcomer := m.timeline == 0 && !c.Client
	if isNewcomer && era(now+m.own.window) > era(now+chosen.window.window) {
		// The others' date is impossible. They will take this node's time once it is a timeline.
		m.beginTimeline()
		return timelinesOf([]reading{m.own})[0]
	}
	return chosen
}

// wasRightBefore reports whether all system clocks show the time of the timeline that the node has left.
// That happens when it lost to a suspended node, whose clock was corrected only afterwards.
func (m *Machine) wasRightBefore(clocks []reading) bool {
	if m.former.timeline == 0 || m.own.at-m.former.at > formerLife {
		return false
	}
	isWinner := func(r reading) bool { return r.name == m.lostTo }
	disagrees := func(r reading) bool { return r.differs(r.system, m.former.window) }
	return slices.ContainsFunc(clocks, isWinner) && !slices.ContainsFunc(clocks, disagrees)
}

// enter records that the node has the chosen timeline, if any, whose time is that of window.
func (m *Machine) enter(chosen *timeline, window reading, out Output) {
	if chosen != nil && chosen.began != m.timeline {
		if out.Jump {
			m.former = m.own
			m.lostTo = window.name
		}
		m.timeline = chosen.began
	}
	if out.Jump {
		m.own.window = out.Window
		m.target = out.Window
	}
}

// aimAt makes an offset of r the target. If the node's own system clock agrees, that is more exact.
func (m *Machine) aimAt(r reading, offset time.Duration) {
	m.target = m.own.system
	if r.differs(offset, m.own.system) {
		m.target = offset
	}
}

// LargestSkew returns the largest difference between this node's system clock and an owner's, less the
// error of measuring it.
func (m *Machine) LargestSkew(now Clocks) (largest time.Duration) {
	// A client asks one owner at a time. Its readings of the others would outlast a correction of their clocks.
	var since time.Duration
	if m.own.client {
		for _, r := range m.peers {
			since = max(since, r.at)
		}
	}

	for _, r := range m.peers {
		if r.at >= since && !r.expired(now.Mono) && !r.client {
			largest = max(largest, (r.system-(now.System-now.Mono)).Abs()-r.margin)
		}
	}
	return largest
}
