package threshold

import (
	"context"
	"log/slog"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/cluster/ledger"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

// Receiver takes events. Its methods must not block.
type Receiver interface {
	// WantsThresholds reports whether it takes any at present.
	WantsThresholds() bool
	// ThresholdKeys reports whether it needs events to have keys.
	ThresholdKeys() bool
	// Threshold queues an event. That may have a key because another receiver needs it.
	Threshold(event policy.ThresholdEvent)
	// TrackThreshold is like Threshold, and calls done once it has delivered the event or given up
	// for good. It returns false if it has no room.
	TrackThreshold(event policy.ThresholdEvent, done func()) bool
}

// Webhooks chooses the webhook of a policy.
type Webhooks interface {
	// WebhookOf returns the receiver of a policy's events, and whether that is the policy's own. If not,
	// all policies without one share it.
	WebhookOf(policyName string) (r Receiver, own bool)
}

// receivers is a set of the kinds of receivers. The values are stored.
type receivers uint8

const (
	toWebhook receivers = 1 << iota
	toCallback
	// toOwnWebhook keeps a stored event from the shared webhook of a node that has another
	// configuration, or runs a release without such webhooks.
	toOwnWebhook
)

// Options configures a Publisher.
type Options struct {
	// Webhooks and Callback may be nil. The callback gets keys only with CallbackKeys.
	Webhooks     Webhooks
	Callback     func(policy.ThresholdEvent)
	CallbackKeys bool

	Identity cluster.Identity
	Clock    *cluster.Clock
	Logger   *slog.Logger
}

// Publisher delivers the events of a node. It is safe for concurrent use.
type Publisher struct {
	o        Options
	callback callbackQueue

	// Start sets these.
	node    Node
	stop    context.CancelFunc
	running sync.WaitGroup

	mu       sync.Mutex
	progress map[ledger.Key]*progress
	prunedAt time.Time
	// unconfirmed are the delivered events whose owners have not been told. delivered signals one.
	unconfirmed []ledger.Event
	delivered   chan struct{}
}

// New returns a Publisher, which must be started before its first call.
func New(o Options) *Publisher {
	return &Publisher{
		o:         o,
		callback:  callbackQueue{callback: o.Callback, withKeys: o.CallbackKeys, log: o.Logger},
		progress:  make(map[ledger.Key]*progress),
		delivered: make(chan struct{}, 1),
	}
}

// Wait returns once the callback has handled the queued events, or ctx has ended.
func (p *Publisher) Wait(ctx context.Context) error { return p.callback.wait(ctx) }

// WantsKeys reports whether any receiver of a policy's events has opted in to keys.
func (p *Publisher) WantsKeys(policyName string) bool {
	webhook := p.audienceOf(policyName).webhook
	return p.o.CallbackKeys || (webhook != nil && webhook.ThresholdKeys())
}

// Source says whose thresholds a call may cross.
type Source struct {
	// Policy has the limits of the call, in order.
	Policy      *policy.Policy
	Fingerprint limiter.Subject
	Key         string
}

func (p *Publisher) labelOf(s Source, limits []limitLabel) label {
	l := label{policy: s.Policy.Name, shadow: s.Policy.Shadow, fingerprint: s.Fingerprint, limits: limits}
	if p.WantsKeys(l.policy) {
		l.key = s.Key
	}
	return l
}

// Label returns the label for the stamp of a call with these charges. It is empty, so that the owner
// stores no event, unless a durable limit has thresholds and this node has a receiver.
func (p *Publisher) Label(s Source, charges []limiter.Charge) string {
	kinds := p.audienceOf(s.Policy.Name).kinds()
	if kinds == 0 {
		return ""
	}
	limits := make([]limitLabel, 0, 4)
	for _, c := range charges {
		if ledger.IsDurable(c) && c.Limit.NotifyAt[0] != 0 {
			limits = append(limits, labelOfLimit(c.Limit, c.Tag))
		}
	}
	if len(limits) == 0 {
		return ""
	}
	l := p.labelOf(s, limits)
	l.nonce = rand.Uint64() | 1 //nolint:gosec // it is no secret
	l.node = p.node.Name
	l.sentAt = p.o.Clock.Now().Wall
	l.receivers = kinds
	return l.encode()
}

// Publish delivers an event for each threshold that the results of a call report, without blocking.
// sentLabel is the label of the call's stamp, if it had one.
func (p *Publisher) Publish(s Source, subject limiter.Subject, sentLabel string, results []limiter.Result) {
	for i := range results {
		if results[i].Crossed == 0 {
			continue
		}
		limit := &s.Policy.Limits[i]
		c := limiter.Charge{Limit: limit, Tag: limit.Tag()}
		if sentLabel != "" && ledger.IsDurable(c) {
			p.publishStored(subject, &c, &results[i], sentLabel)
			continue
		}
		l := p.labelOf(s, []limitLabel{labelOfLimit(limit, c.Tag)})
		for _, e := range ledger.EventsOf(subject, &c, &results[i], "", p.o.Clock.Now().Wall) {
			for _, r := range p.audienceOf(l.policy).each {
				r.Threshold(l.describe(&e, p.o.Identity))
			}
		}
	}
}

// publishStored delivers events that the owner has too.
func (p *Publisher) publishStored(subject limiter.Subject, c *limiter.Charge, r *limiter.Result, sentLabel string) {
	if r.Irregular {
		return // only the owner knows when the period began, and it will offer the events
	}
	l := decodeLabel(sentLabel)
	earliest := ledger.EventsOf(subject, c, r, sentLabel, l.sentAt)
	for i, e := range ledger.EventsOf(subject, c, r, sentLabel, p.o.Clock.Now().Wall) {
		// A result has only the time that was left of the period. After a long stall, that does not
		// say when the period ends, so the event must wait for the owner's offer to get its ID.
		knowsID := c.Limit.Align == limiter.AlignFirst || e.PeriodEnd == earliest[i].PeriodEnd
		if knowsID {
			p.deliver(&e)
		}
	}
}
