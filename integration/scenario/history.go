package scenario

import (
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"time"
)

const (
	// historyInterval is the time for which one line adds up a node's calls.
	historyInterval = 250 * time.Millisecond
	// A history shows every command, but only the latest log lines, totals and single calls.
	historyLogLines = 100
	historyTotals   = 200
	historyCalls    = 40
)

// history records what happens in a run. A replay can take another course, so a failure must be
// explained by the run in which it happened. It is safe for concurrent use.
type history struct {
	mu       sync.Mutex
	commands []event
	logLines []event
	calls    []*call // in the order of their answers
	frozen   bool
	// suspect is the call that violated an invariant, or nil.
	suspect *call
}

// event is one line of a history.
type event struct {
	at   time.Time
	text string
}

// record calls add with h.mu held, unless the history is frozen.
func (h *history) record(add func()) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if !h.frozen {
		add()
	}
}

// addCommand records the start or the answer of the command on l.
func (h *history) addCommand(l *line, text string) {
	e := event{time.Now(), fmt.Sprintf("line %d: %s", l.number, text)}
	h.record(func() { h.commands = append(h.commands, e) })
}

func (h *history) addCall(c *call) {
	h.record(func() { h.calls = append(h.calls, c) })
}

// Write records one line of a node's log.
func (h *history) Write(p []byte) (int, error) {
	e := event{time.Now(), "  log   " + strings.TrimSpace(string(p))}
	h.record(func() { h.logLines = append(h.logLines, e) })
	return len(p), nil
}

// logger returns the logger for the nodes.
func (h *history) logger() *slog.Logger {
	omitTime := func(_ []string, a slog.Attr) slog.Attr {
		if a.Key == slog.TimeKey {
			return slog.Attr{}
		}
		return a
	}
	return slog.New(slog.NewTextHandler(h, &slog.HandlerOptions{ReplaceAttr: omitTime}))
}

// freeze ends the history at the first failure, so that later events do not displace its causes.
// suspect may be nil.
func (h *history) freeze(suspect *call) {
	h.record(func() {
		h.frozen = true
		h.suspect = suspect
	})
}

// format lists the events in order, with their times since began.
func (h *history) format(began time.Time) string {
	h.mu.Lock()
	defer h.mu.Unlock()
	events := slices.Concat(h.commands, latest(h.logLines, historyLogLines), h.totalsLocked(), h.singleCallsLocked())
	slices.SortStableFunc(events, func(a, b event) int { return a.at.Compare(b.at) })
	var b strings.Builder
	for _, e := range events {
		fmt.Fprintf(&b, "%11.6fs %s\n", e.at.Sub(began).Seconds(), e.text)
	}
	return b.String()
}

// totalsLocked adds up the calls by node, policy and interval. A total has the time of its first answer.
func (h *history) totalsLocked() []event {
	type group struct {
		node, policy string
		interval     time.Time
	}
	groupOf := func(c *call) group { return group{c.via.name, c.policy.Name, c.ended.Truncate(historyInterval)} }
	tallies := make(map[group]*tally)
	var firsts []*call
	for _, c := range h.calls {
		g := groupOf(c)
		if tallies[g] == nil {
			tallies[g] = newTally()
			firsts = append(firsts, c)
		}
		tallies[g].add(c)
	}

	var events []event
	for _, c := range latest(firsts, historyTotals) {
		g := groupOf(c)
		events = append(events, event{c.ended, fmt.Sprintf("  total %s via %s: %v", g.policy, g.node, tallies[g].answer())})
	}
	return events
}

// singleCallsLocked describes the latest calls. If there is a suspect, they are those of its key.
func (h *history) singleCallsLocked() []event {
	calls := slices.DeleteFunc(slices.Clone(h.calls), func(c *call) bool {
		return h.suspect != nil && c.counterKey() != h.suspect.counterKey()
	})
	var events []event
	for _, c := range latest(calls, historyCalls) {
		a := answerOf(c)
		a.add("took", c.ended.Sub(c.begun))
		if c.void {
			a.word("void")
		}
		text := fmt.Sprintf("  call  %s/%.40s cost=%d via %s: %v", c.policy.Name, c.request.Key, c.cost(), c.via.name, a)
		events = append(events, event{c.ended, text})
	}
	return events
}

// latest returns the last n elements of list, or all if it has fewer.
func latest[T any](list []T, n int) []T { return list[max(0, len(list)-n):] }
