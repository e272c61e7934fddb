package decide

import (
	"errors"
	"log/slog"
	"strings"
	"sync"
	"time"

	"github.com/murmurate/murmurate/internal/base/logsample"
	"github.com/murmurate/murmurate/policy"
)

// mistakeInterval is the shortest time between two warnings of one kind about one policy.
const mistakeInterval = 5 * time.Minute

// mistakes reports checks that are valid, but probably not counted as their caller meant.
type mistakes struct {
	log         *slog.Logger
	observer    MissingKeyObserver        // may be nil
	missingKeys logsample.Sampler[string] // by policy
	estimates   logsample.Sampler[string] // by policy
	unpaid      logsample.Sampler[struct{}]
	unpriced    logsample.Sampler[struct{}]

	unknownModels logsample.Sampler[string] // by policy
	ignoredUsage  logsample.Sampler[string] // by policy
	unreadFields  unreadFields

	mu           sync.RWMutex
	missingCosts map[string]bool // the policies that have been reported
}

func newMistakes(o *Options) *mistakes {
	m := &mistakes{log: o.Logger, missingCosts: make(map[string]bool)}
	m.observer, _ = o.Observer.(MissingKeyObserver)
	m.missingKeys.Interval = mistakeInterval
	m.unpaid.Interval = mistakeInterval
	m.estimates.Interval = mistakeInterval
	m.unknownModels.Interval = mistakeInterval
	m.ignoredUsage.Interval = mistakeInterval
	return m
}

// noteMistakes warns if a counted check lacks a part of its key or a cost.
func (e *Engine) noteMistakes(r *policy.Request, a *policy.Applied) {
	if source := a.MissingKey(); a.SharesKey() {
		e.mistakes.missingKey(a.Plan.Namespace(), source, missingKeyAdvice(source))
	} else if source != "" {
		e.mistakes.countMissingKey(a.Plan.Namespace())
	}
	if limit := a.MissingCost(); limit != "" && !r.Receipt {
		e.mistakes.missingCost(a.Plan.Namespace(), limit)
	}
}

// missingKeyAdvice returns the warning about requests that lack a value for source, which may
// list alternatives.
func missingKeyAdvice(source string) string {
	const shared = "requests without a value for a part of the key share one counter: "
	for alternative := range strings.SplitSeq(source, "|") {
		kind, _, _ := strings.Cut(strings.TrimSpace(alternative), "/")
		if kind == string(policy.KeyIP) {
			return shared + "they have no client address; give the check one or, on a Unix socket, " +
				"have the proxy set X-Forwarded-For and add 127.0.0.1 to http.trusted_proxies"
		}
	}
	if strings.Contains(source, "body:") {
		return shared + "check the field's name, and note that only middleware reads bodies; other callers must use attr:NAME"
	}
	return shared + "they have no address, or the policy has a durable limit; " +
		"check the source's name, add an alternative such as | ip, or set require_key"
}

// noteRefusal warns if err, with which the policies refused r, is due to require_key.
func (e *Engine) noteRefusal(r *policy.Request, err error) {
	if input, ok := errors.AsType[*policy.InputError](err); ok && input.MissingKey && isCheck(r) {
		e.mistakes.missingKey(input.Policy, input.Source, "refused a request without a value for a part of the key, because of require_key; "+
			"if the policy is not meant for such requests, narrow its match")
	}
}

// countMissingKey counts a check without a value for a part of its key.
func (m *mistakes) countMissingKey(policyName string) {
	if m.observer != nil {
		m.observer.MissingKey(policyName)
	}
}

// missingKey counts a check without a value for source, and logs message unless it is throttled.
func (m *mistakes) missingKey(policyName, source, message string) {
	m.countMissingKey(policyName)
	if skipped, due := m.missingKeys.Due(policyName, time.Now()); due {
		m.log.Warn(message, "policy", policyName, "source", source, "more_since_last_line", skipped)
	}
}

// refusedUnpaid logs why a check got err, because a gateway does not pass that on.
func (m *mistakes) refusedUnpaid(policyName string, err error) {
	if skipped, due := m.unpaid.Due(struct{}{}, time.Now()); due {
		m.log.Warn("refused a check without a cost for a budget", "policy", policyName, "error", err, "more_since_last_line", skipped)
	}
}

// unsettledEstimate warns that an inner middleware adds a final cost to the estimate of an outer one.
func (m *mistakes) unsettledEstimate(policyName string) {
	if skipped, due := m.estimates.Due(policyName, time.Now()); due {
		m.log.Warn("a route's middleware gives a cost but does not settle it, so that cost is added to what the outer middleware settles: "+
			"if it is an estimate, make the route's middleware settle too", "policy", policyName, "more_since_last_line", skipped)
	}
}

// warnOfUnpriced warns that a settlement has left out the named costs.
func (m *mistakes) warnOfUnpriced(names []string) {
	if skipped, due := m.unpriced.Due(struct{}{}, time.Now()); due {
		m.log.Warn(policy.UnpricedWarning, "costs", names, "more_since_last_line", skipped)
	}
}

// missingCost warns, once for each policy, that a check gave no cost for limit.
func (m *mistakes) missingCost(policyName, limit string) {
	m.mu.RLock()
	reported := m.missingCosts[policyName]
	m.mu.RUnlock()
	if reported {
		return
	}

	// Another check may have reported the policy since the read lock was released.
	m.mu.Lock()
	reported = m.missingCosts[policyName]
	m.missingCosts[policyName] = true
	m.mu.Unlock()
	if !reported {
		m.log.Warn("a check gave no cost for a limit of tokens, bytes or money, so its real usage is not counted: "+
			"send the cost or settle a receipt; a gateway can do neither, so behind one give the policy an estimate as its cost",
			"policy", policyName, "limit", limit)
	}
}
