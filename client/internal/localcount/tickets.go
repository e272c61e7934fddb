package localcount

import (
	"crypto/rand"
	"strings"
	"time"

	"github.com/murmurate/murmurate/httpapi/wire"
	"github.com/murmurate/murmurate/internal/base/boundedmap"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

// keptTickets is how many open tickets are certainly remembered. Up to twice as many are.
const keptTickets = 10_000

// ticket is what a receipt or a lease token stands for.
type ticket struct {
	// These fields are set for a receipt.
	receipt   limiter.ReceiptID
	estimates []estimate
	issued    time.Time

	slots []part // of a lease
}

// tickets holds the open tickets by their tokens. A caller need not settle a receipt, so the older
// ones are dropped when there are too many.
type tickets struct {
	byToken boundedmap.Map[string, *ticket]
}

func (ts *tickets) get(token string) *ticket    { return ts.byToken.Get(token) }
func (ts *tickets) put(token string, t *ticket) { ts.byToken.Put(token, t, keptTickets) }
func (ts *tickets) remove(token string)         { ts.byToken.Delete(token) }

// issueLocked remembers t, and returns its token.
func (c *Counters) issueLocked(t *ticket) string {
	token := c.prefix + rand.Text()
	c.tickets.put(token, t)
	return token
}

// Issued reports whether a receipt or a lease token comes from c.
func (c *Counters) Issued(token string) bool { return strings.HasPrefix(token, c.prefix) }

// Do settles a receipt, or renews or releases a lease, that c has issued.
func (c *Counters) Do(call *wire.Call) (policy.Decision, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if call.Op == wire.Settle || call.Op == wire.SettleUsage {
		return c.settleReceiptLocked(call)
	}

	t := c.tickets.get(call.Token)
	if t == nil {
		return policy.Decision{}, policy.ErrLapsed
	}
	c.tickets.remove(call.Token)
	if call.Op == wire.Release {
		c.runAll(t.slots, limiter.Release)
		return policy.Decision{}, nil
	}
	if !c.runAll(t.slots, limiter.Renew) {
		return policy.Decision{}, policy.ErrLapsed
	}
	c.tickets.put(call.Token, t)
	return policy.Decision{}, nil
}
