package tracing

import (
	"context"
	"errors"
	"sync"

	"go.opentelemetry.io/otel/attribute"

	"github.com/murmurate/murmurate/internal/node/decide"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

// Record adds the outcome of r to the span of ctx, if a [Tracer] has started one.
// A span describes the first of its decisions with the most severe result, or with the
// weakest source among these.
func Record(ctx context.Context, r *policy.Request, d *policy.Decision, err error) {
	if t, ok := ctx.Value(tallyKey{}).(*tally); ok {
		t.add(r, d, err)
	}
}

// RecordBatch is Record for many checks.
func RecordBatch(ctx context.Context, rs []policy.Request, outcomes []policy.Outcome) {
	if t, ok := ctx.Value(tallyKey{}).(*tally); ok {
		for i := range outcomes {
			t.add(&rs[i], &outcomes[i].Decision, outcomes[i].Err)
		}
	}
}

// RecordListener is Record for the decisions of a listener, such as those on the descriptors of
// an Envoy call. It takes only their labels, outcomes and sources.
func RecordListener(ctx context.Context, decisions []decide.Decision) {
	if t, ok := ctx.Value(tallyKey{}).(*tally); ok {
		for i := range decisions {
			d := &decisions[i]
			t.count(verdict{d.Label, listenerResults[d.Outcome], d.Source})
		}
	}
}

var listenerResults = map[decide.Outcome]result{
	decide.Allowed: allowed, decide.ShadowDenied: shadowDenied, decide.Denied: denied, decide.Failed: undecided,
}

type tallyKey struct{}

// tally sums up the decisions of one request. Those of a batch can be concurrent.
type tally struct {
	mu              sync.Mutex
	decided, denied int
	worst           verdict
}

func (t *tally) add(r *policy.Request, d *policy.Decision, err error) {
	if errors.Is(err, policy.ErrInput) { // nothing was decided
		return
	}
	v := verdict{d.Policy, resultOf(d), d.Source}
	if r.Limit != nil { // its name is the caller's text
		v.policy = policy.InlineName
	}
	t.count(v)
}

func (t *tally) count(v verdict) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.decided == 0 || v.worse(t.worst) {
		t.worst = v
	}
	t.decided++
	if v.result >= denied {
		t.denied++
	}
}

// appendTo uses the label values of murmurate_decisions_total.
func (t *tally) appendTo(attributes []attribute.KeyValue) []attribute.KeyValue {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.decided == 0 {
		return attributes
	}
	if t.worst.policy != "" {
		attributes = append(attributes, attribute.String("murmurate.policy", t.worst.policy))
	}
	if t.decided > 1 {
		attributes = append(attributes, attribute.Int("murmurate.batch.decided", t.decided), attribute.Int("murmurate.batch.denied", t.denied))
	}
	return append(attributes,
		attribute.String("murmurate.result", resultNames[t.worst.result]),
		attribute.String("murmurate.source", t.worst.source.String()))
}

// verdict is what a span says of a decision.
type verdict struct {
	policy string
	result result
	source limiter.Source
}

func (v verdict) worse(than verdict) bool {
	if v.result != than.result {
		return v.result > than.result
	}
	return v.source != limiter.SourceNone && (than.source == limiter.SourceNone || v.source > than.source)
}

// result is the outcome of a decision, in order of severity.
type result int

const (
	allowed result = iota
	shadowDenied
	denied
	undecided
)

var resultNames = [...]string{allowed: "allowed", shadowDenied: "shadow_denied", denied: "denied", undecided: "error"}

func resultOf(d *policy.Decision) result {
	switch {
	case d.Allowed && d.Denied():
		return shadowDenied
	case d.Allowed:
		return allowed
	case d.Source == limiter.SourceFailClosed:
		return undecided
	}
	return denied
}
