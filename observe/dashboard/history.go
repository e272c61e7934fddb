package dashboard

import (
	"time"

	"github.com/murmurate/murmurate/internal/activity"
)

const (
	// kept is how far the history reaches: an hour of whole steps, and the step that is open.
	kept = time.Hour + time.Minute
	// maxDrift is how far a source's ticks may be from the ticks that they are added to.
	maxDrift = activity.TickLength * 5 / 4
)

// cursor says which records of one process a history contains.
type cursor struct {
	// Next is the first of its ticks that has not been added.
	Next activity.Tick `json:"next"`
	// Offset translates its ticks to the history's. It is kept steady, because a change leaves
	// one tick without that process's counts, or with two ticks' worth.
	Offset activity.Tick `json:"offset"`
}

// history is the sum of the records of all processes, dead or alive.
type history struct {
	lineage activity.Lineage
	table   *activity.Table
	cursors map[activity.ProcessID]cursor
}

func newHistory(now time.Duration) *history {
	return &history{lineage: activity.Lineage{ID: activity.RandomID(), Began: now}, table: activity.NewTable(activity.Ticks(kept)), cursors: make(map[activity.ProcessID]cursor)}
}

// add takes in the records of u that are new. u arrived at now.
func (h *history) add(u *activity.Update, now time.Duration) {
	c, known := h.cursors[u.Process]
	if !known {
		c.Next = u.Records.First
	}
	if ahead := now - u.Now; !known || (ahead-c.Offset.Duration()).Abs() > maxDrift {
		c.Offset = activity.Ticks(ahead.Round(activity.TickLength))
	}
	h.table.Merge(&u.Records, c.Next, c.Offset)
	c.Next = max(c.Next, u.Records.End)
	h.cursors[u.Process] = c
}

// expire forgets what is older than kept.
func (h *history) expire(now time.Duration) {
	h.table.Advance(activity.Ticks(now))
	for id, c := range h.cursors {
		if c.Next+c.Offset < activity.Ticks(now-kept) {
			delete(h.cursors, id)
		}
	}
}

// snapshot is a history with its events, as it travels to a new node.
type snapshot struct {
	Process activity.ProcessID            `json:"process"`
	Lineage activity.Lineage              `json:"lineage"`
	Records activity.Block                `json:"records"`
	Cursors map[activity.ProcessID]cursor `json:"cursors"`
	Events  *eventLog                     `json:"events"`
}

// restore returns the history of s, for a node whose clock is ahead of the sender's by ahead.
func (s *snapshot) restore(ahead time.Duration) *history {
	h := newHistory(0)
	h.lineage = s.Lineage
	h.lineage.Began += ahead
	offset := activity.Ticks(ahead.Round(activity.TickLength))
	h.table.Merge(&s.Records, s.Records.First, offset)
	for id, c := range s.Cursors {
		h.cursors[id] = cursor{c.Next, c.Offset + offset}
	}
	return h
}
