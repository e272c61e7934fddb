package decide

import (
	"errors"
	"slices"
	"strings"

	"github.com/murmurate/murmurate/internal/node/receipt"
	"github.com/murmurate/murmurate/internal/node/threshold"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

// label adds to the stamp of call what its owner needs to store an event for each threshold that the
// call crosses. client is zero if the call causes no events.
func (e *Engine) label(call *limiter.Call, of *policy.Policy, client receipt.Client) {
	if client != (receipt.Client{}) {
		source := threshold.Source{Policy: of, Fingerprint: client.Fingerprint, Key: client.Key}
		call.Stamp.Label = e.options.Events.Label(source, call.Charges)
	}
}

// publishChecked sends the events of the thresholds that the calls of c have crossed.
func (e *Engine) publishChecked(c *check) {
	for _, p := range c.counted {
		if p.err != nil || p.crossed() {
			e.publish(&p.call, p.applied.Plan.Policy(), e.eventClient(p), p.results, p.err)
		}
	}
}

// eventClient returns what events say about the key of p. It is zero if p has no thresholds.
func (e *Engine) eventClient(p *part) (c receipt.Client) {
	hasThresholds := func(l limiter.Limit) bool { return l.NotifyAt[0] != 0 }
	if !slices.ContainsFunc(p.applied.Plan.Policy().Limits, hasThresholds) {
		return c
	}
	c.Fingerprint = p.fingerprint
	if e.options.Events.WantsKeys(p.applied.Plan.Policy().Name) {
		c.Key = strings.Clone(p.applied.Key) // it may point into the caller's buffer
	}
	return c
}

// publish sends an event for each threshold that the results of call report. If the call has failed
// with err, it uses those of the owner's late answer, once that arrives.
func (e *Engine) publish(call *limiter.Call, of *policy.Policy, client receipt.Client, results []limiter.Result, err error) {
	if client == (receipt.Client{}) {
		return
	}

	// The memory of call may be reused before a late answer arrives.
	source := threshold.Source{Policy: of, Fingerprint: client.Fingerprint, Key: client.Key}
	subject := call.Subject
	label := labelOf(call)
	if err == nil {
		e.options.Events.Publish(source, subject, label, results)
	} else if late, ok := errors.AsType[*limiter.LateReplyError](err); ok {
		late.OnFinish(func() { e.options.Events.Publish(source, subject, label, late.Results) })
	}
}

func labelOf(call *limiter.Call) string {
	if call.Stamp == nil {
		return ""
	}
	return call.Stamp.Label
}
