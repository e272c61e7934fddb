package ledgersim

import (
	"math"
	"time"

	"github.com/murmurate/murmurate/cluster/ledger"
	"github.com/murmurate/murmurate/internal/node/intent"
	"github.com/murmurate/murmurate/limiter"
)

// newIntent returns an intent that is often due while its node still works on the request.
func (n *node) newIntent(calls []*limiter.Call) limiter.Intent {
	in := intent.New(calls, 0)
	in.DueAt = n.Now().Wall + int64(n.w.upTo(4*time.Second))
	return in
}

// completeIntents is a model of [intent.Source].
func (n *node) completeIntents() {
	for _, due := range n.ledger.TakeDueIntents(n.Now(), math.MaxInt) {
		n.completing++
		n.complete(due, intent.Complete(due, n.Now().Wall))
	}
}

func (n *node) complete(due ledger.DueIntent, c *intent.Completion) {
	if len(c.Jobs) == 0 {
		n.completing--
		if !c.Failed {
			n.ledger.DropIntent(n.Now(), due)
		}
		return
	}
	n.askEach(c.Jobs, func() {
		if j := c.Jobs[0]; j.Err == nil && !j.Results[0].Allowed {
			n.w.count("probe that found no charge")
		} else if j.Err == nil && j.Call.Op == limiter.Settle && !j.Results[0].Repeated {
			n.w.count("settlement by an intent")
		}
		c.Answered()
		n.complete(due, c)
	})
}
