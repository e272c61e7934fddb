package decide

import (
	"context"
	"log/slog"
	"time"

	"github.com/murmurate/murmurate/internal/base/logsample"
	"github.com/murmurate/murmurate/limiter"
)

// denialLog logs a sample of each limit's denials, including shadow denials, with the
// fingerprint of the denied key.
type denialLog struct {
	log   *slog.Logger
	lines logsample.Sampler[denial]
}

// denial identifies the denials that share a log line.
type denial struct {
	policy, limit string
	shadow        bool
}

// add logs one denial, or counts it for the next line. It calls fingerprint only if it logs.
// inline is the limit that the request has brought, or nil.
func (d *denialLog) add(kind denial, now time.Time, inline *limiter.Limit, retryAfter time.Duration, fingerprint func() limiter.Subject) {
	if !d.log.Enabled(context.Background(), slog.LevelInfo) {
		return // all denials would wait for the sampler's lock
	}
	skipped, due := d.lines.Due(kind, now)
	if !due {
		return
	}
	message := "denied"
	if kind.shadow {
		message = "would be denied: the policy is in shadow"
	}

	attributes := []any{"policy", kind.policy, "limit", kind.limit, "key", fingerprint().String(), "more_since_last_line", skipped}
	if inline != nil && inline.Name != "" {
		attributes = append(attributes, "inline_name", inline.Name)
	}
	if retryAfter != limiter.Never {
		attributes = append(attributes, "retry_after", retryAfter)
	}
	d.log.Info(message, attributes...)
}
