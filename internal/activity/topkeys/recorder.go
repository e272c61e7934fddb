package topkeys

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/murmurate/murmurate/internal/timing/tick"
)

const (
	// sliceLength is the step in which counts leave a window.
	sliceLength = time.Minute
	// keptKeys and keptPerPolicy are the arguments of summary.trim for a finished slice. The second
	// keeps keys of policies with little traffic. If many keys are equally busy, the error of a count
	// is about 1/keptKeys of all checks.
	keptKeys, keptPerPolicy = 128, 64
	// sentKeys is the length of each list that a node contributes to a report.
	sentKeys = 256
)

// Settings say what a Recorder keeps.
type Settings struct {
	Enabled bool
	// RevealKeys keeps keys beside their fingerprints.
	RevealKeys bool
}

// Recorder counts the checks that one node receives. It is safe for concurrent use.
type Recorder struct {
	enabled, reveal atomic.Bool
	// now is the Unix time of the last tick, which spares a check from reading the clock.
	now atomic.Int64

	checks, denials sketch

	// mu guards the fields below. Checks never take it.
	mu      sync.Mutex
	started time.Time // when the sketches were last emptied
	history []slice   // the oldest first
}

// slice is the counts of a finished period.
type slice struct {
	end             time.Time
	checks, denials *summary
}

// NewRecorder returns a Recorder whose first slice starts at now. It needs [Recorder.Run].
func NewRecorder(s Settings, now time.Time) *Recorder {
	r := &Recorder{started: now}
	r.now.Store(now.Unix())
	r.Configure(s)
	return r
}

// Configure applies s. Turning something off drops what was kept for it.
func (r *Recorder) Configure(s Settings) {
	r.mu.Lock()
	defer r.mu.Unlock()
	reveal := s.Enabled && s.RevealKeys
	if r.reveal.Swap(reveal) && !reveal {
		r.checks.forgetKeys()
		r.denials.forgetKeys()
		for _, old := range r.history {
			old.checks.forgetKeys()
			old.denials.forgetKeys()
		}
	}
	if r.enabled.Swap(s.Enabled) && !s.Enabled {
		r.checks.summarize(true)
		r.denials.summarize(true)
		r.history = nil
	}
}

// RecordKey counts c. It keeps no reference to c.Key or c.InlineName.
func (r *Recorder) RecordKey(c Check) {
	if !r.enabled.Load() {
		return
	}
	id := identity{Fingerprint: c.Fingerprint, Policy: c.Policy}
	now := r.now.Load()
	r.checks.add(&id, &c, now, &r.reveal)
	if c.Denied {
		id.Shadow = c.Shadow
		r.denials.add(&id, &c, now, &r.reveal)
	}
}

// Run keeps r's time until stop is closed.
func (r *Recorder) Run(stop <-chan struct{}) {
	for {
		select {
		case <-tick.After(time.Second):
			r.tick(time.Now())
		case <-stop:
			return
		}
	}
}

// tick ends the current slice if it is due, and drops those that no window includes.
func (r *Recorder) tick(now time.Time) {
	r.now.Store(now.Unix())
	r.mu.Lock()
	defer r.mu.Unlock()
	r.history = slices.Delete(r.history, 0, r.firstWithinLocked(MaxWindow, now))
	if now.Sub(r.started) < sliceLength {
		return
	}
	r.started = now
	finished := slice{end: now, checks: r.checks.summarize(true), denials: r.denials.summarize(true)}
	finished.checks.trim(keptKeys, keptPerPolicy)
	finished.denials.trim(keptKeys, keptPerPolicy)
	r.history = append(r.history, finished)
}

// firstWithinLocked returns the index of the oldest slice that overlaps the window before now.
func (r *Recorder) firstWithinLocked(window time.Duration, now time.Time) int {
	i := 0
	for i < len(r.history) && now.Sub(r.history[i].end) >= window {
		i++
	}
	return i
}

// summarize returns this node's part of a report.
func (r *Recorder) summarize(q request, now time.Time) response {
	r.mu.Lock()
	defer r.mu.Unlock()
	if !r.enabled.Load() {
		return response{Disabled: true}
	}
	var checks, denials []*summary
	first := r.firstWithinLocked(q.Window, now)
	for _, s := range r.history[first:] {
		checks = append(checks, s.checks)
		denials = append(denials, s.denials)
	}
	part := response{
		Checks:  *merge(append(checks, r.checks.summarize(false)), q.Policy),
		Denials: *merge(append(denials, r.denials.summarize(false)), q.Policy),
	}
	for _, s := range []*summary{&part.Checks, &part.Denials} {
		s.trim(sentKeys, 0)
		if !q.RevealKeys {
			s.forgetKeys()
		}
	}
	backdate(part.Denials.Entries, r.history[:first])
	return part
}

// backdate moves each entry's first denial to the earliest one in the older slices. Otherwise
// a key that has been denied for long would seem to have started with the window.
func backdate(denials []entry, older []slice) {
	listed := make(map[identity]*entry, len(denials))
	for i := range denials {
		listed[denials[i].identity] = &denials[i]
	}
	for _, s := range older {
		for i := range s.denials.Entries {
			if old := &s.denials.Entries[i]; listed[old.identity] != nil {
				e := listed[old.identity]
				e.First = min(e.First, old.First)
			}
		}
	}
}
