package custody

import (
	"context"
	"errors"
	"time"

	"github.com/murmurate/murmurate/cluster/internal/base"
)

const (
	// parcelDeadline bounds the wait for the answer to one parcel.
	parcelDeadline = time.Second
	// againSoon is when a courier tries again that its member has not listened to,
	// most likely because one of the two has not heard of the newest placement yet.
	// It doubles up to againLater.
	againSoon  = 2 * time.Millisecond
	againLater = 64 * time.Millisecond
	// lookAgain is when to look whether a member is within reach that is not: one that
	// has just started can have nothing to decide by until it is told.
	lookAgain = 10 * time.Millisecond
)

// courier tells one member which of its partitions this node has, and then
// brings them.
type courier struct {
	custody   *Custody
	to        string
	wake      chan struct{} // has room for one signal: there may be something to do
	dismissed chan struct{} // closed when the member is gone

	// telling is the edition of the report that the member is given at the moment, and
	// told the same for the last that it has; 0: none. Custody.mu guards told.
	telling, told uint64
	// batch is withdrawn, and not known to have come. Nil: there is none.
	batch *batch
	again time.Duration // when to try again after the next failure
	// brought is what has come since there was last nothing left to bring.
	brought handover
}

func (k *courier) run() {
	timer := time.NewTimer(0)
	defer timer.Stop()
	defer k.takeBack()
	for {
		select {
		case <-k.wake:
		case <-timer.C:
		case <-k.dismissed:
			return
		case <-k.custody.ending:
			return
		}
		if again := k.deliver(); again > 0 {
			timer.Reset(again)
		}
	}
}

// deliver does all that there is to do, or returns when to try again.
func (k *courier) deliver() (again time.Duration) {
	for {
		parcel, peer := k.next()
		switch {
		case peer == nil: // a batch that is left by now may have come
			return lookAgain
		case parcel == nil:
			k.brought.report(k.custody.log, k.to)
			return 0
		case !k.bring(peer, parcel):
			k.again = min(max(2*k.again, againSoon), againLater)
			return k.again
		}
		k.again = 0
	}
}

// next is what the member is to be given now, nil for nothing, and its session.
func (k *courier) next() ([]byte, base.Peer) {
	c := k.custody
	c.mu.Lock()
	defer c.mu.Unlock()
	peer := c.view.Sessions[k.to]
	switch {
	case c.couriers[k.to] != k || peer == nil || !peer.Reachable(): // two must not serve one member
		return nil, nil
	case k.batch == nil && k.told != c.guard.edition(c.view):
		k.telling = c.guard.edition(c.view)
		report := parcel{kind: parcelReport, epoch: c.view.Epoch, partitions: c.partitionsFor(k.to)}
		c.guard.brief(k.to, &report)
		return report.encode(), peer
	case k.batch == nil:
		k.batch = c.pack(k.to)
	}
	if k.batch == nil {
		return nil, peer
	}
	return k.batch.encoded, peer
}

// bring gives the member a parcel, and reports whether it was taken.
func (k *courier) bring(peer base.Peer, parcel []byte) bool {
	answer, err := peer.Post(context.Background(), time.Now().Add(parcelDeadline), parcel)
	taken := err == nil && len(answer) == 1 && answer[0] == answerTaken
	switch {
	case taken && k.batch == nil:
		k.reported()
	case taken:
		k.brought.add(k.batch, time.Now())
		k.custody.arrived(k.batch, k)
		k.batch = nil
	case err == nil || errors.Is(err, base.ErrNotSent):
		k.takeBack()
	}
	// Otherwise a batch may have come: bringing it again tells.
	return taken
}

// reported notes that the member has its report.
func (k *courier) reported() {
	k.custody.mu.Lock()
	defer k.custody.mu.Unlock()
	k.told = k.telling
	k.custody.wake()
}

// takeBack makes the partitions of a batch this node's again that has not come,
// or whose member is lost with it.
func (k *courier) takeBack() {
	if k.batch != nil {
		k.custody.restore(k.batch, k)
		k.batch = nil
	}
}
