package dashboard

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/internal/activity"
)

// The values of Event.Severity and Problem.Severity.
const (
	severityInfo     = "info"
	severityWarning  = "warning"
	severityCritical = "critical"
)

// maxEvents bounds the log.
const maxEvents = 200

// eventLog derives events from changes in what a node sees. A new node copies it together with
// the last things seen, and so neither misses nor repeats an event.
type eventLog struct {
	// Entries are the oldest first.
	Entries []entry          `json:"entries"`
	Members map[string]*seen `json:"members"`
	// Moved counts the partitions received since the last event about handoffs.
	Moved uint64 `json:"moved"`

	lastMove time.Duration
	// copied is when the log was copied. Gossip may not have brought all its members yet.
	copied     time.Duration
	noMajority bool
}

type entry struct {
	At       time.Duration `json:"at"`
	Severity string        `json:"severity"`
	Member   string        `json:"member,omitempty"`
	Message  string        `json:"message"`
}

// seen is a member at the last observation.
type seen struct {
	Incarnation uint64       `json:"incarnation"`
	Role        cluster.Role `json:"role"`
	State       string       `json:"state"`
	// These come from the last update of Process.
	Process    activity.ProcessID `json:"process"`
	Zone       string             `json:"zone"`
	HandoffsIn uint64             `json:"handoffs_in"`
	Reloads    activity.Reloads   `json:"reloads"`
}

// restarted reports whether c is another process. Without an update, only the incarnation tells:
// it is the time of the start in nanoseconds, and grows by one when a running node rejoins.
func (m *seen) restarted(c *contact) bool {
	if m.Process != 0 && c.process != 0 {
		return m.Process != c.process
	}
	return c.Incarnation > m.Incarnation+uint64(time.Millisecond)
}

func newEventLog() *eventLog { return &eventLog{Members: make(map[string]*seen)} }

// replace takes over the log of a node whose time axis is behind this one's by ahead.
func (l *eventLog) replace(other *eventLog, now, ahead time.Duration) {
	l.Entries = other.Entries
	l.Members = other.Members
	l.Moved = other.Moved
	l.copied = now
	for i := range l.Entries {
		l.Entries[i].At += ahead
	}
}

func (l *eventLog) add(now time.Duration, severity, member, format string, args ...any) {
	l.Entries = append(l.Entries, entry{now, severity, member, fmt.Sprintf(format, args...)})
	l.Entries = slices.Delete(l.Entries, 0, max(len(l.Entries)-maxEvents, 0))
}

func (l *eventLog) observe(now time.Duration, self string, contacts map[string]*contact) {
	first := len(l.Members) == 0
	pending := false
	for _, name := range slices.Sorted(maps.Keys(contacts)) {
		c := contacts[name]
		if first && name != self { // it was there before this node
			l.Members[name] = &seen{Incarnation: c.Incarnation, Role: c.Role, State: stateActive}
		}
		l.observeState(now, name, c)
		if m := l.Members[name]; m != nil && m.Incarnation == c.Incarnation && c.process != 0 {
			l.observeHealth(now, name, m, c)
		}
		pending = pending || (c.reporting(now) && c.health.PendingIn+c.health.PendingOut > 0)
	}
	for _, name := range slices.Sorted(maps.Keys(l.Members)) {
		if contacts[name] == nil && now-l.copied > connectWithin {
			l.observeDeparture(now, name)
		}
	}
	if l.Moved > 0 && !pending && now-l.lastMove > roundEvery {
		l.add(now, severityInfo, "", "Handoffs finished: %s moved.", count(l.Moved, "partition"))
		l.Moved = 0
	}
	if c := contacts[self]; c != nil {
		l.observeMajority(now, self, c)
	}
}

func (l *eventLog) observeState(now time.Duration, name string, c *contact) {
	m := l.Members[name]
	state := c.state(now)
	switch {
	case state == stateJoining, m == nil && state == stateLeaving:
		return
	case m == nil:
		m = new(seen)
		l.Members[name] = m
		l.add(now, severityInfo, name, "%s joined the cluster.", name)
	case m.Incarnation != c.Incarnation && c.process == 0 && c.refusals+c.failures == 0:
		return // its first answer will tell whether it has restarted
	case m.restarted(c):
		l.add(now, severityInfo, name, "%s restarted.", name)
		m.State = stateActive
		m.Process = 0
	case m.State == stateLeaving:
		return
	case m.State == stateDown && state == stateActive:
		l.add(now, severityInfo, name, "%s is back.", name)
	}
	if state == stateDown && m.State != stateDown {
		l.add(now, severityWarning, name, "%s is down.", name)
	}
	m.Incarnation = c.Incarnation
	m.Role = c.Role
	m.State = state
}

func (l *eventLog) observeHealth(now time.Duration, name string, m *seen, c *contact) {
	h := &c.health
	if m.Process != c.process {
		m.Process = c.process
		m.Zone = h.Zone
		m.HandoffsIn = 0
		m.Reloads = activity.Reloads{}
		if now-(h.Started+c.ahead) > outdatedAfter { // what it has counted is not news
			m.HandoffsIn = h.HandoffsIn
			m.Reloads = h.Reloads
		}
	}
	if h.HandoffsIn > m.HandoffsIn {
		l.Moved += h.HandoffsIn - m.HandoffsIn
		l.lastMove = now
		m.HandoffsIn = h.HandoffsIn
	}
	if h.Reloads.Refused > m.Reloads.Refused {
		m.Reloads.Refused = h.Reloads.Refused
		l.add(now, severityWarning, name, "%s refused a changed configuration and kept the previous one.", name)
	}
	if h.Reloads.Applied > m.Reloads.Applied {
		m.Reloads.Applied = h.Reloads.Applied
		l.add(now, severityInfo, name, "%s reloaded its configuration.", name)
	}
}

func (l *eventLog) observeDeparture(now time.Duration, name string) {
	switch m := l.Members[name]; {
	case m.State != stateDown:
		l.add(now, severityInfo, name, "%s left the cluster.", name)
	case m.Role == cluster.RoleClient:
		l.add(now, severityInfo, name, "%s was removed from the cluster.", name)
	default:
		l.add(now, severityWarning, name, "%s was evicted. The other nodes own its keys.", name)
	}
	delete(l.Members, name)
}

func (l *eventLog) observeMajority(now time.Duration, self string, c *contact) {
	_, lost := c.health.Faults[activity.FaultNoMajority]
	switch {
	case lost == l.noMajority:
	case lost:
		l.add(now, severityCritical, self, "%s lost contact with a majority of the owners.", self)
	default:
		l.add(now, severityInfo, self, "%s regained contact with a majority of the owners.", self)
	}
	l.noMajority = lost
}
