package dashboard

import (
	"time"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/internal/activity"
)

// The values of Member.State.
const (
	stateJoining = "joining"
	stateActive  = "active"
	stateLeaving = "leaving"
	stateDown    = "down"
)

const (
	// connectWithin is how long a session to a new member may take to come up.
	connectWithin = 2 * time.Second
	// downAfter is how long an owner may be silent. A throttled one often misses a heartbeat.
	downAfter = 1100 * time.Millisecond
	// reportingFor is how long an update counts as current.
	reportingFor = roundEvery + 3*time.Second
	// maxRefusals is how often a process without the service is asked. A server that is
	// starting refuses for a few seconds only.
	maxRefusals = 30
)

// contact is what this node knows of one incarnation of a member.
type contact struct {
	cluster.MemberStatus
	firstSeen time.Duration
	// upUntil is when an owner counts as down, unless it shows a sign of life before.
	upUntil time.Duration
	reached bool // it has shown one

	// These come from its last update, which arrived at heard. process is zero without one.
	process activity.ProcessID
	health  activity.Health
	lineage activity.Lineage
	heard   time.Duration
	ahead   time.Duration // of this node's time axis, compared with the member's

	failures, refusals int // since the last update
	saidGoodbye        bool
}

func (c *contact) answered(u *activity.Update, now time.Duration) {
	c.process = u.Process
	c.health = u.Health
	c.lineage = u.Lineage
	c.heard = now
	c.ahead = now - u.Now
	c.failures = 0
	c.refusals = 0
	c.alive(now)
}

func (c *contact) alive(now time.Duration) {
	c.upUntil = now + downAfter
	c.reached = true
}

func (c *contact) worthAsking() bool { return c.refusals < maxRefusals && !c.saidGoodbye }

func (c *contact) reporting(now time.Duration) bool {
	return c.process != 0 && now-c.heard < reportingFor && !c.saidGoodbye && c.state(now) != stateDown
}

func (c *contact) state(now time.Duration) string {
	switch {
	case c.State == cluster.StateLeaving || c.saidGoodbye:
		return stateLeaving
	case c.Role == cluster.RoleClient && c.process != 0 && c.failures >= 2: // clients have no heartbeats
		return stateDown
	case c.Role == cluster.RoleClient || c.Reachable:
	case now >= c.upUntil:
		return stateDown
	case !c.reached:
		return stateJoining
	}
	return c.State.String()
}

// followMembersLocked makes the contacts agree with the membership.
func (s *Service) followMembersLocked(now time.Duration) {
	contacts := make(map[string]*contact, len(s.contacts))
	for _, m := range s.options.Node.Members() {
		if m.State == cluster.StateLeft || m.State == cluster.StateEvicted {
			continue
		}
		c := s.contacts[m.ID]
		if c == nil || c.Incarnation != m.Incarnation {
			c = &contact{firstSeen: now, upUntil: now + connectWithin}
		}
		var refused bool
		if !m.Reachable && m.Role == cluster.RoleOwner { // the membership says so for a second after any break
			m.Reachable, refused = s.calls.Session(m.ID)
		}
		switch {
		case m.Reachable:
			c.alive(now)
		case c.reached && refused:
			c.upUntil = now
		case now-s.lastLook > downAfter && c.upUntil > s.lastLook: // this process was paused
			c.upUntil = now + downAfter
		}
		c.MemberStatus = m
		contacts[m.ID] = c
	}
	s.contacts = contacts
	s.lastLook = now
}

// observeLocked takes in this node's own update and the membership, and logs what has changed.
func (s *Service) observeLocked(now time.Duration) {
	s.followMembersLocked(now)
	self := s.options.Node.Name()
	if c := s.contacts[self]; c != nil {
		u := s.own.Update(s.history.cursors[s.process].Next)
		u.Process = s.process
		u.Now = now
		s.history.add(&u, now)
		c.answered(&u, now)
	}
	s.events.observe(now, self, s.contacts)
}
