package decide

import (
	"time"

	"github.com/murmurate/murmurate/internal/activity/topkeys"
	"github.com/murmurate/murmurate/limiter"
)

// Decision is what a listener decided about one key.
type Decision struct {
	// Label takes the place of a policy's name. See policy.IsListenerLabel.
	Label string
	// Limit names the limit that denied, and is required for a denial. Like Label, it is kept
	// and becomes a metric label, so it must not come from the request.
	Limit string
	// Group is the limiter.Charge.Group of Limit, or 0.
	Group uint32
	// Fingerprint is from [Engine.Key]. It is zero if nothing was counted, which keeps the
	// decision out of the top keys.
	Fingerprint limiter.Subject
	// Key is the text that top.reveal_keys shows. It is not kept.
	Key string

	Outcome Outcome
	Source  limiter.Source
	// NearLimit is set if the key has used at least 90% of its limit.
	NearLimit bool
}

// ReportDuration tells the observer how long a listener took to decide a batch of checks. The
// caller measures took with [Engine.Stopwatch].
func (e *Engine) ReportDuration(took time.Duration, checks int) {
	if e.details != nil && checks > 0 {
		e.details.CheckDuration(took, checks)
	}
}

// ReportCancelled counts a check whose caller went away before it was decided.
func (e *Engine) ReportCancelled() {
	if e.details != nil {
		e.details.CheckCancelled()
	}
}

// ReportOutcome adds one check of a listener to the metrics, the dashboard and the top keys.
// outcome is the answer to the check as a whole. It does not allocate.
func (e *Engine) ReportOutcome(outcome Outcome, decisions ...Decision) {
	o := e.options.Observer
	if o == nil {
		return
	}
	if e.checks != nil {
		e.countDeniedAtListener(outcome, decisions)
		e.checks.CheckOutcome(string(outcome))
	}

	for i := range decisions {
		d := &decisions[i]
		if d.Group != 0 {
			e.groupNames.note(d.Group, d.Label, d.Limit)
		}
		o.Decision(d.Label, string(d.Outcome), d.Source)
		if d.NearLimit && e.details != nil {
			e.details.NearLimit(d.Label, d.Fingerprint.Lo)
		}
		c := topkeys.Check{Policy: d.Label, Fingerprint: d.Fingerprint, Key: d.Key}
		if d.Outcome == Denied || d.Outcome == ShadowDenied {
			o.Denied(d.Label, d.Limit)
			c.Denied = true
			c.Shadow = d.Outcome == ShadowDenied
			c.Limit = d.Limit
		}
		if e.keys != nil && d.Fingerprint != (limiter.Subject{}) {
			e.keys.RecordKey(c)
		}
	}
}
