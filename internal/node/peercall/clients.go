package peercall

import (
	"context"
	"time"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/internal/base/sched"
)

const (
	// connectWithin is how long after its opening calls wait for a session to come up.
	connectWithin = time.Second
	// closeIdle is how long a session stays open without a call.
	closeIdle = 30 * time.Second
)

// clientSession is a session to a member in the client role.
type clientSession struct {
	peer        cluster.Peer
	incarnation uint64
	opened      time.Time
	idle        *time.Timer
}

// client returns a session to the named member if it has the client role, or else nil.
func (x *Exchange) client(ctx context.Context, name string) cluster.Peer {
	member, found := x.cluster.Client(name)
	if !found {
		return nil
	}
	s := x.open(member)
	if s == nil {
		return nil
	}
	for !s.peer.Reachable() && time.Since(s.opened) < connectWithin {
		if sched.Wait(ctx, lastPoll) != nil {
			break
		}
	}
	return s.peer
}

// open returns the session to m, or nil after Close.
func (x *Exchange) open(m cluster.Member) *clientSession {
	x.mu.Lock()
	defer x.mu.Unlock()
	switch s := x.clients[m.ID]; {
	case x.ctx.Err() != nil:
		return nil
	case s == nil:
	case s.incarnation == m.Incarnation:
		s.idle.Reset(closeIdle)
		return s
	default:
		x.hangUpLocked(m.ID)
	}
	s := &clientSession{peer: x.cluster.Connect(m), incarnation: m.Incarnation, opened: time.Now()}
	s.idle = time.AfterFunc(closeIdle, func() {
		x.mu.Lock()
		defer x.mu.Unlock()
		if x.clients[m.ID] == s {
			x.hangUpLocked(m.ID)
		}
	})
	x.clients[m.ID] = s
	return s
}

// hangUpLocked closes a session.
func (x *Exchange) hangUpLocked(name string) {
	x.clients[name].idle.Stop()
	x.clients[name].peer.Close()
	delete(x.clients, name)
}
