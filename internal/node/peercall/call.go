package peercall

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/internal/base/sched"
)

// The pause between polls doubles from firstPoll to lastPoll.
const firstPoll, lastPoll = 500 * time.Microsecond, 8 * time.Millisecond

// Reply is the outcome of a call to one member.
type Reply struct {
	Member string
	Body   []byte
	Err    error
}

// CallAll calls every member that has not left, including this node and those in the client
// role, at the same time. The replies are sorted by name.
func (x *Exchange) CallAll(ctx context.Context, service string, request []byte, timeout time.Duration) []Reply {
	var replies []Reply
	for _, member := range x.present() {
		replies = append(replies, Reply{Member: member})
	}
	var all sync.WaitGroup
	for i := range replies {
		r := &replies[i]
		all.Go(func() { r.Body, r.Err = x.Call(ctx, r.Member, service, request, timeout) })
	}
	all.Wait()
	return replies
}

// present returns the sorted names of the members that have not left.
func (x *Exchange) present() (names []string) {
	for _, m := range x.cluster.Members() {
		if m.State != cluster.StateLeft && m.State != cluster.StateEvicted {
			names = append(names, m.ID)
		}
	}
	return names
}

// Call sends a request to a member, which may be this node, and waits for the response for
// at most timeout. A call to an owner that is known to be down fails at once.
func (x *Exchange) Call(ctx context.Context, member, service string, request []byte, timeout time.Duration) ([]byte, error) {
	if err := checkSize("request", request); err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	if member == x.cluster.Self {
		if s, ok := x.service(service); ok {
			return s.handle(ctx, member, request)
		}
		return nil, ErrNoService
	}
	peer := x.cluster.Sessions()[member]
	if peer == nil {
		peer = x.client(ctx, member)
	}
	if peer == nil || !peer.Reachable() {
		return nil, ErrUnreachable
	}
	return call(ctx, peer, service, request)
}

// Owners returns the sorted names of the other live owners.
func (x *Exchange) Owners() []string { return slices.Sorted(maps.Keys(x.cluster.Sessions())) }

// Session reports whether the session to an owner is up at this moment, and whether its host
// refuses connections, which means that the process is gone.
func (x *Exchange) Session(owner string) (up, refused bool) {
	peer := x.cluster.Sessions()[owner]
	return peer != nil && peer.Reachable(), cluster.Refuses(peer)
}

// call runs one request to its end. ctx has a deadline.
func call(ctx context.Context, peer cluster.Peer, service string, request []byte) ([]byte, error) {
	var id jobID
	rand.Read(id[:])
	deadline, _ := ctx.Deadline()
	poll := append([]byte(prefix), id[:]...)
	message := slices.Concat(poll, []byte{byte(len(service))}, []byte(service), request)
	pause := firstPoll
	for {
		answer, err := peer.Post(ctx, deadline, message)
		if err != nil {
			return nil, fmt.Errorf("%w: %w", ErrUnreachable, err)
		}
		answer, hasPrefix := bytes.CutPrefix(answer, []byte(prefix))
		if !hasPrefix || len(answer) == 0 {
			return nil, errMalformed
		}

		status := answer[0]
		body := answer[1:]
		switch status {
		case statusRunning:
			if err := sched.Wait(ctx, pause); err != nil {
				return nil, fmt.Errorf("%w: %w", ErrUnreachable, err)
			}
			// The peer has the request now, so later messages only ask for its result.
			message = poll
			pause = min(2*pause, lastPoll)
		case statusOK:
			return body, nil
		case statusNoService:
			return nil, ErrNoService
		default:
			return nil, errors.New(string(body))
		}
	}
}
