package usage

import (
	"context"
	"time"

	"github.com/murmurate/murmurate/cluster/ledger"
	"github.com/murmurate/murmurate/internal/base/codec"
	"github.com/murmurate/murmurate/internal/node/durableshare/offline"
	"github.com/murmurate/murmurate/internal/timing"
	"github.com/murmurate/murmurate/limiter"
)

// A horizon is a time such that all earlier checks have reached their owners, and so have their voids and
// the settlements that nodes have stored. A period that ended before it can change only through a receipt.

const horizonTimeout = 2 * time.Second

// serveHorizon answers with this node's own horizon, and the latest agreed one that it knows.
func (s *Service) serveHorizon(context.Context, string, []byte) ([]byte, error) {
	oldest := s.node.Share.OldestPending()
	s.node.Ledger.Step(func(m *ledger.Machine, _ limiter.Instant) { oldest = min(oldest, m.OldestIntent()) })
	own := oldest - int64(timing.InFlight+s.node.Deadline)
	return codec.AppendVarints(nil, own, s.agreedHorizon.Load()), nil
}

// horizon returns that of the whole cluster.
func (s *Service) horizon(ctx context.Context) int64 {
	now := s.node.Clock.Now().Wall
	horizon := now
	agreed := now - int64(offline.MaxLateness)
	allAnswered := !s.node.MayMissCluster()
	for _, reply := range s.node.Calls.CallAll(ctx, horizonService, nil, horizonTimeout) {
		r := codec.Reader{Rest: reply.Body}
		own := r.Varint()
		known := r.Varint()
		if reply.Err != nil || r.Bad {
			allAnswered = false
			continue
		}
		horizon = min(horizon, own)
		agreed = max(agreed, known)
	}
	if !allAnswered {
		horizon = min(horizon, agreed) // the missing member may have admitted checks since then
	}
	s.agreedHorizon.Store(horizon)
	return horizon
}
