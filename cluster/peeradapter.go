package cluster

import (
	"time"

	"github.com/murmurate/murmurate/internal/cluster/clustertypes"
)

// peerAdapter makes a program's Peer a clustertypes.Peer. If the Peer lacks an optional method, the adapter
// reports that there is no such evidence.
type peerAdapter struct{ Peer }

func (a *peerAdapter) Alive() bool {
	p, canTell := a.Peer.(interface{ Alive() bool })
	return canTell && p.Alive()
}

func (a *peerAdapter) BrokeWithin(d time.Duration) bool {
	p, canTell := a.Peer.(interface{ BrokeWithin(time.Duration) bool })
	return canTell && p.BrokeWithin(d)
}

func (a *peerAdapter) Refused() bool {
	p, canTell := a.Peer.(interface{ Refused() bool })
	return canTell && p.Refused()
}

// Incompatible is always false, because a Peer does not say why it is unreachable.
func (*peerAdapter) Incompatible() bool { return false }

// NoteTooOld does nothing, for the same reason.
func (*peerAdapter) NoteTooOld() {}

// Distrusted is always false, for the same reason.
func (*peerAdapter) Distrusted() bool { return false }

// TakesTentative is true for a Peer that has the methods of a transport.Client. Any other may encode
// calls in its own way, and lose the fields that it does not know.
func (a *peerAdapter) TakesTentative() bool {
	p, canTell := a.Peer.(interface{ IgnoresStamps() bool })
	return canTell && !p.IgnoresStamps()
}

// Answered is always false, so a [Router] never waits beyond its deadline.
func (*peerAdapter) Answered(time.Duration) bool { return false }

func (*peerAdapter) Exited() bool { return false }

func (*peerAdapter) Idle() clustertypes.Peer { return nil }

func (*peerAdapter) Send([]byte, time.Duration) bool { return false }

func (*peerAdapter) NoteEcho(time.Duration) {}
