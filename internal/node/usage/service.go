package usage

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/cluster/ledger"
	"github.com/murmurate/murmurate/cluster/replication"
	"github.com/murmurate/murmurate/internal/base/sched"
	"github.com/murmurate/murmurate/internal/node/durableshare"
	"github.com/murmurate/murmurate/internal/node/overrideindex"
	"github.com/murmurate/murmurate/internal/node/peercall"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

// The names of the services between nodes.
const (
	readService    = "usage-read"
	horizonService = "usage-horizon"
	storedService  = "usage-stored"
	eraseService   = "usage-erase"
)

const (
	// patience is how long one step is retried. It covers a failover or a handoff.
	patience   = 10 * time.Second
	retryPause = 50 * time.Millisecond
	// requestTimeout bounds a request to a peer.
	requestTimeout = 5 * time.Second
)

var errMalformed = errors.New("malformed message")

// Node is the parts of a node that a Service uses. All but Directory and Deadline are required.
type Node struct {
	Name      string
	Identity  cluster.Identity
	Clock     *cluster.Clock
	Policies  func() *policy.Set
	Overrides *overrideindex.Index
	Calls     *peercall.Exchange
	Owner     *replication.Owner
	Ledger    *ledger.Runner
	Share     *durableshare.Share
	Directory ledger.Directory
	// Deadline is the time that a check may take.
	Deadline time.Duration
	// MayMissCluster reports whether nodes that this one has not met may have usage too.
	MayMissCluster func() bool
}

// Service lists and erases usage, and answers the peers that do. It is safe for concurrent use.
type Service struct {
	node Node
	// agreedHorizon is the latest horizon that all members have confirmed, or 0.
	agreedHorizon atomic.Int64
	// erased signals that the files may have the text of an erased key. Its capacity is 1.
	erased chan struct{}
}

// Start returns a Service that works until n.Calls is closed.
func Start(n Node) *Service {
	s := &Service{node: n, erased: make(chan struct{}, 1)}
	n.Calls.Handle(readService, s.serveRead)
	n.Calls.Handle(horizonService, s.serveHorizon)
	n.Calls.Handle(storedService, s.serveStored)
	n.Calls.Handle(eraseService, s.serveErase)
	if n.Directory != nil {
		n.Calls.Go(s.scrubFiles)
	}
	return s
}

// fingerprints returns those of the keys that t can mean. The error is a policy.ErrInput.
func (s *Service) fingerprints(set *policy.Set, t *policy.Target) (all []limiter.Subject, err error) {
	keys, err := set.TargetKeys(t)
	for _, key := range keys {
		fingerprint, isFingerprint := limiter.ParseSubject(key)
		if !isFingerprint {
			fingerprint = s.node.Identity.Subject(t.Policy, key)
		}
		all = append(all, fingerprint)
	}
	return all, err
}

// retry runs step until it succeeds, or has failed for longer than patience.
func retry(ctx context.Context, step func() error) error {
	giveUp := time.Now().Add(patience)
	for {
		err := step()
		if err == nil || time.Now().After(giveUp) {
			return err
		}
		if sched.Wait(ctx, retryPause) != nil {
			return fmt.Errorf("%w: %w", ctx.Err(), err)
		}
	}
}

// peerError says which member has failed, and why.
func peerError(member string, err error) error {
	if errors.Is(err, peercall.ErrNoService) {
		return fmt.Errorf("node %s is starting: try again", member)
	}
	return fmt.Errorf("node %s: %w", member, err)
}
