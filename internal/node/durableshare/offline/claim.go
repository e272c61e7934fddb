package offline

import (
	"github.com/murmurate/murmurate/limiter"
)

// Claim is one attempt's interest in a charge. It must be passed to Admit or Cancel.
type Claim struct {
	e *entry
	// void is set if the charge replaces a call that an intent could deliver.
	void *entry
	// request is the Calls of that intent.
	request     string
	kept, ended bool
}

// Kept reports whether the claim has been added to a write.
func (c *Claim) Kept() bool { return c.kept }

// Keep adds a claimed check to the next write. It counts after a crash once that write has succeeded.
//
// attempt is the call for the owner, in whose place the share has admitted the check. If that has an
// intent, the same write has its void. So whenever the node crashes, exactly one of the two counts.
func (m *Machine) Keep(now limiter.Instant, c *Claim, attempt *limiter.Call) {
	if c.kept {
		return
	}
	c.kept = true
	c.e.keptClaims++
	if c.e.write == 0 {
		m.save(c.e)
	}
	if request := intentOf(attempt); request != "" && attempt.Stamp.Ticket != (limiter.Ticket{}) {
		c.request = request
		c.void = m.newVoid(now, attempt, limiter.Intent{}) // the request's other calls stay
		m.keptFor[request] = append(m.keptFor[request], c)
	}
}

func intentOf(call *limiter.Call) string {
	if call.Stamp == nil {
		return ""
	}
	return call.Stamp.Intent.Calls
}

func (m *Machine) end(c *Claim) {
	c.ended = true
	c.e.claims--
	if c.kept {
		c.e.keptClaims--
	}
	delete(m.keptFor, c.request)
}

// Admit makes a check final. It must be kept, and on disk.
func (m *Machine) Admit(c *Claim) {
	m.end(c)
	if c.void != nil {
		m.enqueue(c.void)
	}
	e := c.e
	if e.final {
		return
	}
	m.enqueue(e)
	if e.call.ID != (limiter.CallID{}) || e.call.Receipt != (limiter.ReceiptID{}) {
		return
	}
	if earlier := m.mergeable[e.call.Subject]; earlier != nil && m.canMerge(earlier, e) {
		m.merge(earlier, e)
		e = earlier
	}
	m.mergeable[e.call.Subject] = e
}

// Cancel undoes a check, unless another attempt has claimed it too. If it was kept, a crash before the
// next write brings it back. Cancel may be repeated.
func (m *Machine) Cancel(c *Claim) {
	if c.ended {
		return
	}
	m.end(c)
	if c.void != nil {
		m.remove(c.void)
		m.disk.cancellation = m.disk.started + 1
	}
	switch e := c.e; {
	case e.final:
	case e.claims == 0:
		m.remove(e)
	case e.keptClaims == 0:
		m.unsave(e) // the other attempts only hold it
	}
}
