package clustertest

import (
	"context"
	"testing"
	"time"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/ring"
)

// Peer answers calls with a function.
type Peer struct {
	Down   bool
	Answer func(ctx context.Context, deadline time.Time, call *limiter.Call, results []limiter.Result) error
	Calls  int // calls seen
}

// Do counts the call and answers it with Answer.
func (p *Peer) Do(ctx context.Context, deadline time.Time, call *limiter.Call, results []limiter.Result) error {
	p.Calls++
	return p.Answer(ctx, deadline, call, results)
}

// DoEach is Do for each job.
func (p *Peer) DoEach(ctx context.Context, deadline time.Time, jobs []*limiter.Job) {
	DoEach(ctx, deadline, p, jobs)
}

// DoEach is DoEach for a peer that takes one call at a time.
func DoEach(ctx context.Context, deadline time.Time, p cluster.Peer, jobs []*limiter.Job) {
	for _, j := range jobs {
		j.Err = p.Do(ctx, deadline, j.Call, j.Results)
	}
}

// View is a's view of a cluster of ids, none of which has counters of a's.
func View(t *testing.T, peers map[string]cluster.Peer, ids ...string) *cluster.View {
	t.Helper()
	r, err := ring.Build(ids)
	if err != nil {
		t.Fatal(err)
	}
	return &cluster.View{Self: "a", Role: cluster.RoleOwner, Ring: r, Digest: r.Digest(), Epoch: r.Digest(), Sessions: peers}
}

// SubjectOf finds a subject that id owns in v.
func SubjectOf(t *testing.T, v *cluster.View, id string) limiter.Subject {
	t.Helper()
	for i := uint64(1); i < 1<<20; i++ {
		s := limiter.Subject{Hi: i, Lo: i}
		if v.OwnerID(s) == id {
			return s
		}
	}
	t.Fatalf("%s owns nothing", id)
	return limiter.Subject{}
}

// Take returns a call that charges one unit of each limit, and room for its results.
func Take(s limiter.Subject, limits ...limiter.Limit) (*limiter.Call, []limiter.Result) {
	call := &limiter.Call{Subject: s}
	for i := range limits {
		call.Charges = append(call.Charges, limiter.Charge{Limit: &limits[i], Tag: limits[i].Tag(), Cost: 1})
	}
	return call, make([]limiter.Result, len(limits))
}

// PerHour returns a token bucket of count units an hour.
func PerHour(count int64) limiter.Limit {
	return limiter.Limit{Name: "l", Algorithm: limiter.TokenBucket, Count: count, Period: time.Hour}
}

// Reachable reports whether the peer is up.
func (p *Peer) Reachable() bool { return !p.Down }

// Answered is always false.
func (p *Peer) Answered(time.Duration) bool { return false }

// Alive is always false.
func (p *Peer) Alive() bool { return false }

// BrokeWithin is always false.
func (p *Peer) BrokeWithin(time.Duration) bool { return false }

// Refused is always false.
func (p *Peer) Refused() bool { return false }

// Send reports false.
func (p *Peer) Send([]byte, time.Duration) bool { return false }

// NoteEcho does nothing.
func (p *Peer) NoteEcho(time.Duration) {}

// Exited is always false.
func (p *Peer) Exited() bool { return false }

// Incompatible is always false.
func (p *Peer) Incompatible() bool { return false }

// NoteTooOld does nothing.
func (p *Peer) NoteTooOld() {}

// Distrusted is always false.
func (p *Peer) Distrusted() bool { return false }

// Idle opens no session.
func (p *Peer) Idle() cluster.Peer { return nil }

// Lasts is always an hour.
func (p *Peer) Lasts() time.Duration { return time.Hour }

// Close does nothing.
func (p *Peer) Close() {}

// Post sends nothing.
func (p *Peer) Post(context.Context, time.Time, []byte) ([]byte, error) {
	return nil, cluster.ErrNotSent
}
