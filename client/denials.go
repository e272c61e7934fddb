package client

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/murmurate/murmurate/client/remote"
	"github.com/murmurate/murmurate/httpapi/wire"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

const (
	// hotDenials is how many denials of one call in a denialPeriod make the client cache them.
	hotDenials   = 20
	denialPeriod = time.Second
	// maxDeniedCalls and maxDeniedCallBytes bound the memory of a denialCache.
	maxDeniedCalls     = 1024
	maxDeniedCallBytes = 4 << 10
)

// denialCache answers the calls of a key that is far over its limit, and counts those answers for the nodes.
// A node says which denials may be cached, and for how long. The zero value is empty.
type denialCache struct {
	// generation changes after each call that may have freed units. A denial is valid only in the
	// generation in which it was requested.
	generation atomic.Uint64
	// hasHot is set while a call is hot. Other checks need not look at the cache until then.
	hasHot atomic.Bool

	mu sync.Mutex
	// calls is by encoded call. While it has any, sweep is set to end the period.
	calls  map[string]*deniedCall
	sweep  *time.Timer
	closed bool
}

// deniedCall is a call that has been denied in the current or the previous period.
type deniedCall struct {
	denials int  // in the current period, with those from the cache
	isHot   bool // it has had hotDenials in the current or the previous period

	// The remaining fields are valid once it is hot.
	decision        policy.Decision
	received, until time.Time
	generation      uint64
	unreported      int64 // answers from the cache
}

// end makes all denials that have been requested so far invalid.
func (d *denialCache) end() { d.generation.Add(1) }

// identityOf returns what x shares with the calls that would get the same denial, or nil if none may.
func identityOf(x *exchange) []byte {
	if x.named {
		return nil // only the owner knows whether it has admitted that ID
	}
	call := x.call
	call.Request.ID = ""
	identity := call.Encode()
	if len(identity) > maxDeniedCallBytes {
		return nil
	}
	return identity
}

// answerFromCache gives x a cached denial, and reports whether there is one. If not, x must be
// sent, and then passed to noteDenial.
func (c *Client) answerFromCache(x *exchange) bool {
	x.generation = c.denials.generation.Load()
	if !c.denials.hasHot.Load() {
		return false
	}
	report := c.denials.answer(x, identityOf(x))
	if report != nil {
		c.batcher.Submit(report)
	}
	return x.cached
}

// answer gives x the denial of identity, if that is valid. Otherwise it returns any report that is due.
func (d *denialCache) answer(x *exchange, identity []byte) (report *remote.Pending) {
	d.mu.Lock()
	defer d.mu.Unlock()
	call := d.calls[string(identity)]
	if call == nil {
		return nil
	}
	now := time.Now()
	if !now.Before(call.until) || call.generation != x.generation || call.unreported == policy.MaxCachedDenials {
		return call.takeReport(identity)
	}
	call.denials++
	call.unreported++
	x.reply.Decision = aged(call.decision, now.Sub(call.received))
	x.cached = true
	return nil
}

// aged returns a copy of a denial that has been cached for so long.
func aged(d policy.Decision, age time.Duration) policy.Decision {
	d.Result = d.Aged(age)
	d.Source = limiter.SourceDeniedCache
	d.Limits = slices.Clone(d.Limits)
	for i := range d.Limits {
		l := &d.Limits[i]
		l.Result = l.Aged(age)
		l.Source = limiter.SourceDeniedCache
	}
	return d
}

// takeReport returns the message that reports the answers from the cache, or nil if there are none.
func (call *deniedCall) takeReport(identity []byte) *remote.Pending {
	if call.unreported == 0 {
		return nil
	}
	var report wire.Call
	_ = report.Decode(identity) // a node has accepted it
	report.Op = wire.ReportDenials
	report.Request.CachedDenials = &policy.CachedDenials{Count: call.unreported, DeniedBy: call.decision.DeniedBy()}
	call.unreported = 0
	return &remote.Pending{Message: report.Encode()}
}

// noteDenial counts the reply to x if it is a denial that may be cached, and caches it if the call is hot.
func (c *Client) noteDenial(x *exchange) {
	if x.err != nil || x.cacheFor == 0 {
		return
	}
	identity := identityOf(x)
	if identity == nil {
		return
	}

	d := &c.denials
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.closed {
		return
	}
	if d.calls == nil {
		d.calls = make(map[string]*deniedCall)
		d.sweep = time.AfterFunc(denialPeriod, c.sweepDenials)
	}
	call := d.calls[string(identity)]
	if call == nil {
		if len(d.calls) == maxDeniedCalls {
			return // the next sweep makes room
		}
		call = new(deniedCall)
		d.calls[string(identity)] = call
	}

	call.denials++
	call.isHot = call.isHot || call.denials >= hotDenials
	if call.isHot {
		d.hasHot.Store(true)
		call.decision = aged(x.reply.Decision, 0) // the caller may change the original
		call.received = time.Now()
		call.until = x.sent.Add(x.cacheFor)
		call.generation = x.generation
	}
}

// sweepDenials ends a period, and sends its reports. A failed report loses only statistics.
func (c *Client) sweepDenials() {
	c.mu.RLock() // so that Close does not come between the two steps
	defer c.mu.RUnlock()
	reports := c.denials.endPeriod()
	c.batcher.Submit(reports...)
}

// endPeriod returns all reports, and drops the calls that have had too few denials in this period.
func (d *denialCache) endPeriod() (reports []*remote.Pending) {
	d.mu.Lock()
	defer d.mu.Unlock()
	reports = d.takeReportsLocked()
	for identity, call := range d.calls {
		if call.denials < hotDenials {
			delete(d.calls, identity)
			continue
		}
		call.denials = 0
	}
	if len(d.calls) > 0 {
		d.sweep.Reset(denialPeriod)
		return reports
	}
	d.calls = nil
	d.hasHot.Store(false)
	return reports
}

// close empties d for good, and returns the last reports.
func (d *denialCache) close() (reports []*remote.Pending) {
	d.mu.Lock()
	defer d.mu.Unlock()
	reports = d.takeReportsLocked()
	if d.calls != nil {
		d.sweep.Stop()
	}
	d.calls = nil
	d.closed = true
	return reports
}

func (d *denialCache) takeReportsLocked() (reports []*remote.Pending) {
	for identity, call := range d.calls {
		if call.unreported > 0 {
			reports = append(reports, call.takeReport([]byte(identity)))
		}
	}
	return reports
}

// reportDenials sends all reports, and waits for their replies unless done is closed first.
func (c *Client) reportDenials(done <-chan struct{}) {
	c.denials.mu.Lock()
	reports := c.denials.takeReportsLocked()
	c.denials.mu.Unlock()
	c.batcher.Submit(reports...)
	for _, report := range reports {
		select {
		case <-report.Done:
		case <-done:
		}
	}
}
