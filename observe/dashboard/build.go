package dashboard

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/murmurate/murmurate/internal/activity"
)

// Window is the period that a report covers, and the length of its steps.
type Window struct{ length, step time.Duration }

// Windows are the periods that can be asked for, by name.
var Windows = map[string]Window{
	"5m":  {5 * time.Minute, activity.TickLength},
	"15m": {15 * time.Minute, 10 * time.Second},
	"1h":  {time.Hour, 30 * time.Second},
}

// Report returns the state of the whole cluster, without the names of one-line limits.
func (s *Service) Report(ctx context.Context, w Window) *Report { return s.ReportFor(ctx, w, Viewer{}) }

// ReportFor returns what v may see of the cluster. It waits less than half a second for other members.
func (s *Service) ReportFor(ctx context.Context, w Window, v Viewer) *Report {
	s.refresh(ctx)
	s.mu.Lock()
	defer s.mu.Unlock()
	wall := time.Now()
	now := wall.Sub(s.origin)
	s.observeLocked(now)
	// This is s.origin, unless the wall clock has been set since.
	origin := wall.Round(0).Add(-now).Round(time.Second)

	c := s.chartLocked(w, now)
	r := &Report{
		Now: wall.UnixMilli(), Self: s.options.Node.Name(), Problems: problems(s.contacts, now),
		Start: origin.Add(c.first.Duration()).UnixMilli(), StepMillis: w.step.Milliseconds(),
		Total: c.total(), Latency: c.latency(), Denials: c.denials(v),
		Members: s.listMembersLocked(now, origin), Events: s.listEventsLocked(origin),
	}
	c.addPolicies(r, s.options.Node.Policies().Policies(), v)
	return r
}

// chartLocked returns the chart of the window that ends with the last complete step.
func (s *Service) chartLocked(w Window, now time.Duration) *chart {
	step := activity.Ticks(w.step)
	end := max(s.completeUntilLocked(now), 0)
	c := &chart{table: s.history.table, first: end - end%step - activity.Ticks(w.length), step: step, steps: int(w.length / w.step)}
	c.findGaps()
	return c
}

// completeUntilLocked returns the first tick for which a working member has yet to send its record.
// Showing that tick would show a dip.
func (s *Service) completeUntilLocked(now time.Duration) activity.Tick {
	end := activity.Ticks(now)
	for _, c := range s.contacts {
		if cur, ok := s.history.cursors[c.process]; ok && c.reporting(now) {
			end = min(end, cur.Next+cur.Offset)
		}
	}
	return end
}

func (s *Service) listMembersLocked(now time.Duration, origin time.Time) []Member {
	members := make([]Member, 0, len(s.contacts))
	for _, name := range slices.Sorted(maps.Keys(s.contacts)) {
		c := s.contacts[name]
		m := Member{ID: name, Address: c.Address, Zone: c.health.Zone, Role: string(c.Role), Version: c.Version, State: c.state(now), Owned: c.Owned}
		if last := s.events.Members[name]; last != nil && c.process == 0 {
			m.Zone = last.Zone
		}
		if h := &c.health; c.reporting(now) {
			m.Reporting = true
			m.Started = origin.Add(h.Started + c.ahead).Round(time.Second).UnixMilli()
			m.Keys = h.Keys
			m.ChecksPerSecond = h.ChecksPerSecond
			m.Listeners = h.Listeners
			m.HandoffsIn = h.HandoffsIn
			m.HandoffsOut = h.HandoffsOut
			m.PendingIn = h.PendingIn
			m.PendingOut = h.PendingOut
		}
		if m.State == stateDown {
			m.ServedBy = s.servedByLocked(name, now)
		}
		members = append(members, m)
	}
	return members
}

// servedByLocked returns what the working members have taken over from the named one.
func (s *Service) servedByLocked(name string, now time.Duration) map[string]float64 {
	shares := make(map[string]float64)
	for id, c := range s.contacts {
		if share := c.health.TakenOver[name]; share > 0 && c.reporting(now) {
			shares[id] = share
		}
	}
	return shares
}

func (s *Service) listEventsLocked(origin time.Time) []Event {
	events := make([]Event, 0, len(s.events.Entries))
	for _, e := range slices.Backward(s.events.Entries) {
		events = append(events, Event{origin.Add(e.At).UnixMilli(), e.Severity, e.Member, e.Message})
	}
	return events
}
