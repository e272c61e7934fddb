package murmurate

import (
	"context"
	"time"

	"github.com/murmurate/murmurate/cluster"
)

// lostAfter is how long a member that is not heard from is not yet lost.
const lostAfter = 300 * time.Millisecond

// payArrears charges, in the background, what was spent of keys while their counters
// were out of reach.
func (n *Node) payArrears() {
	if n.options.Alone {
		return
	}
	quiet := cluster.NewRouter(cluster.RouterOptions{View: n.members.View, Owner: n.owner, Deadline: n.options.Deadline})
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		n.share.Pay(ctx, quiet)
	}()
	n.onClose("arrears", func(closing context.Context) error {
		n.repay(closing)
		cancel()
		<-ended
		return nil
	})
}

// repay waits, the first time, for what is owed to be paid.
func (n *Node) repay(ctx context.Context) {
	if n.repaid.CompareAndSwap(false, true) {
		n.custody.Repay(ctx)
	}
}

// standby is what this node and others do for each other. Nil: nothing.
func (n *Node) standby() *cluster.StandbyOptions {
	if n.options.NoStandby {
		return nil
	}
	return &cluster.StandbyOptions{
		Copies: n.copies,
		Heard: func(id string, latest uint64) bool {
			ago, ok := n.peers.Heard(id, latest)
			return ok && ago < lostAfter
		},
		Debts: func(yield func(int, bool) bool) { n.share.Debts(yield) },
		Renew: func() { n.members.Renew() },
	}
}
