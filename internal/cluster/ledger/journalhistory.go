package ledger

import (
	"github.com/murmurate/murmurate/limiter"
)

// JournalHistory is a disk that stores only marks, and so remembers by itself the periods that a wrong
// clock has ended. Only the deprecated package cluster has one. See journal.Counters for the methods.
type JournalHistory interface {
	WentBack() bool
	Resume(id Key, now int64, open func(limiter.Window) bool)
	Rewind(id Key, table *limiter.Table)
	Reopen()
	Each(visit func(Key, limiter.Window) error) error
}

func (m *Machine) journalWentBack() bool {
	return m.options.Journal != nil && m.options.Journal.WentBack()
}

// resumeFromJournal is preparePeriods for the future periods that the journal has.
func (m *Machine) resumeFromJournal(now limiter.Instant, call *limiter.Call) {
	d, err := m.begin(now, m.partitionOf(call.Subject))
	if err != nil {
		return
	}
	for _, c := range call.Charges {
		if !IsDurable(c) {
			continue
		}
		counter := c.ID(call.Subject)
		var resumed limiter.Window
		m.options.Journal.Resume(counter, now.Wall, func(w limiter.Window) bool {
			if d.live(counter).Exists() || w.End > periodEnd(c.Limit, now.Wall) {
				return false
			}
			resumed = w
			return true
		})
		if resumed.Used > 0 {
			d.movePeriod(counter, resumed)
		}
	}
	if len(d.changed) > 0 {
		m.forbidRollback(d.h.partition)
		d.publish()
	}
}

// rewindByJournal returns b with the later periods that peers have brought moved back to those that the
// journal has restored.
func (m *Machine) rewindByJournal(now limiter.Instant, b *Book) *Book {
	if !m.journalWentBack() || b.entries.len() == 0 {
		return b
	}
	rewound := &Book{version: b.version, entries: b.entries.clone()}
	scratch := limiter.NewTable(limiter.TableOptions{MaxKeys: 1})
	for key, value := range b.entries.all {
		if !isCounter(key) || value.End <= now.Wall {
			continue
		}
		scratch.Pin(now, key, counterOf(value))
		m.options.Journal.Rewind(key, scratch)
		if w := scratch.Window(key); w.End < value.End {
			rewound.put(key, markValue(w))
		}
		scratch.Remove(key)
	}
	return rewound
}

// ClockSetBack adds the counters that the journal left out at the start, because the clock was ahead.
func (m *Machine) ClockSetBack(now limiter.Instant) {
	journal := m.options.Journal
	if journal == nil {
		return
	}
	journal.Reopen()
	unordered := m.unorderedVersion() // no other book may claim to have these counts

	// Each returns only the errors of its argument.
	_ = journal.Each(func(key Key, w limiter.Window) error {
		h := m.holdingOf(key)
		reopened := now.Wall < w.End && w.End <= m.history.started.Wall
		if !reopened || w.Used == 0 || h.entries.get(key).End > now.Wall {
			return nil
		}
		m.set(&h.storedBook, key, markValue(w))
		m.forbidRollback(h.partition)
		h.version.join(&unordered)
		h.merged = true
		return nil
	})
}
