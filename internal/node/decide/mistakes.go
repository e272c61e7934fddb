package decide

import (
	"errors"
	"log/slog"
	"sync"
	"time"

	"github.com/murmurate/murmurate/internal/base/logsample"
	"github.com/murmurate/murmurate/policy"
)

// mistakeInterval is the shortest time between two warnings of one kind about one policy.
const mistakeInterval = 5 * time.Minute

// MissingKeyObserver is an optional interface of an Observer.
type MissingKeyObserver interface {
	// MissingKey is a check that has no value for a part of the policy's key.
	MissingKey(policyName string)
}

// mistakes reports checks that are valid, but probably not counted as their caller meant.
type mistakes struct {
	log         *slog.Logger
	observer    MissingKeyObserver        // may be nil
	missingKeys logsample.Sampler[string] // by policy
	spellings   spellings

	mu           sync.RWMutex
	missingCosts map[string]bool // the policies that have been reported
}

func newMistakes(o *Options) *mistakes {
	m := &mistakes{log: o.Logger, missingCosts: make(map[string]bool)}
	m.observer, _ = o.Observer.(MissingKeyObserver)
	m.missingKeys.Interval, m.spellings.lines.Interval = mistakeInterval, mistakeInterval
	return m
}

// noteMistakes looks at a check that a policy has counted.
func (e *Engine) noteMistakes(r *policy.Request, a *policy.Applied) {
	if source := a.MissingKey(); source != "" {
		e.mistakes.missingKey(a.Plan.Namespace(), source, "requests without a value for a part of the key share one counter: "+
			"check the source's name, add an alternative such as | ip, or set require_key")
	}
	if limit := a.MissingCost(); limit != "" && !r.Receipt {
		e.mistakes.missingCost(a.Plan.Namespace(), limit)
	}
	if e.mistakes.spellings.watches(r, a.Plan.Policy()) {
		e.noteSpelling(a.Plan.Namespace(), a.Key, true)
	}
}

// noteRefusal looks at the error with which the policies have refused r.
func (e *Engine) noteRefusal(r *policy.Request, err error) {
	if input, ok := errors.AsType[*policy.InputError](err); ok && input.MissingKey && isCheck(r) {
		e.mistakes.missingKey(input.Policy, input.Source, "refused a request without a value for a part of the key, because of require_key")
	}
}

func (m *mistakes) missingKey(policyName, source, message string) {
	if m.observer != nil {
		m.observer.MissingKey(policyName)
	}
	if skipped, due := m.missingKeys.Due(policyName, time.Now()); due {
		m.log.Warn(message, "policy", policyName, "source", source, "more_since_last_line", skipped)
	}
}

// missingCost warns once for each policy.
func (m *mistakes) missingCost(policyName, limit string) {
	m.mu.RLock()
	reported := m.missingCosts[policyName]
	m.mu.RUnlock()
	if reported {
		return
	}
	m.mu.Lock()
	reported, m.missingCosts[policyName] = m.missingCosts[policyName], true
	m.mu.Unlock()
	if !reported {
		m.log.Warn("a check gave no cost for a limit of tokens or bytes, so its real usage is not counted: "+
			"send the cost or settle a receipt; a gateway can do neither, so behind one give the policy an estimate as its cost",
			"policy", policyName, "limit", limit)
	}
}
