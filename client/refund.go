package client

import (
	"errors"

	"github.com/murmurate/murmurate/client/remote"
	"github.com/murmurate/murmurate/httpapi/wire"
	"github.com/murmurate/murmurate/policy"
)

// maxRefunds is the most refunds that run in the background. Each has a goroutine, and in an outage
// every check could start one.
const maxRefunds = 1024

var errTooManyRefunds = errors.New("too many unanswered checks are waiting for a refund")

// refundSoon refunds the estimate that a node may have charged for x, which a failure mode has
// denied or counted locally. It skips a call whose ID the caller chose, because the caller may repeat that call.
func (c *Client) refundSoon(x *exchange) {
	if r := &x.call.Request; !r.Receipt || r.ID == "" || x.named || !x.maybeCharged() {
		return
	}
	message := x.call.Encode() // the request may be reused once its caller returns
	if !c.spawn(func() { c.logLost(c.refund(message)) }) {
		c.logLost(ErrClosed)
	}
}

// maybeCharged reports whether an attempt of x was lost on its way to a node or to the key's owner.
func (x *exchange) maybeCharged() bool {
	if x.err != nil {
		return errors.Is(x.err, ErrUncertain)
	}
	return (x.resent || x.reply.MaybeCharged) && !errors.Is(x.reply.Err, policy.ErrInput)
}

// markResent sets MaybeCharged in the failed replies to a batch that another node may have executed.
func markResent(replies [][]byte) {
	for i, encoded := range replies {
		var r wire.Reply
		if r.Decode(encoded) == nil && r.Err != nil {
			r.MaybeCharged = true
			replies[i] = r.Append(nil)
		}
	}
}

// refund repeats an encoded check to get its receipt and lease, and gives both back.
func (c *Client) refund(message []byte) error {
	defer c.refunds.Add(-1)
	if c.refunds.Add(1) > maxRefunds {
		return errTooManyRefunds
	}
	var reply wire.Reply
	err := c.retry(func() error {
		p := &remote.Pending{Message: message}
		c.retrier.Submit(p)
		<-p.Done
		if p.Err != nil {
			return p.Err
		}
		reply = wire.Reply{}
		if err := reply.Decode(p.Reply); err != nil || reply.Decision.Allowed {
			return err
		}
		return reply.Err // set if the node could not reach the owner
	})
	if err != nil {
		return err
	}
	if reply.Token != "" {
		_ = c.persist(wire.Call{Op: wire.Release, Token: reply.Token}) // or the TTL frees the slots
	}
	if reply.Decision.Receipt == "" {
		return nil
	}
	return c.persist(settlement(reply.Decision.Receipt, 0, nil))
}
