package node

import (
	"context"
	"encoding/json"
	"time"

	"github.com/murmurate/murmurate/internal/activity"
	"github.com/murmurate/murmurate/internal/activity/topkeys"
	"github.com/murmurate/murmurate/internal/node/decide"
)

// reporter gives the top keys and the traffic of an embedded node to the members that serve a dashboard.
type reporter struct {
	node    *Node
	top     *topkeys.Recorder
	counts  activity.Counts
	records *activity.Recorder
	process activity.ProcessID
	origin  time.Time // of the time axis
}

// newReporter returns nil if no member can ask for a report, or if the node belongs to a server, which
// reports by itself.
func (n *Node) newReporter() *reporter {
	if _, hasServer := n.options.Observer.(decide.CheckObserver); hasServer || n.options.Alone {
		return nil
	}
	now := time.Now()
	return &reporter{
		node: n, top: topkeys.NewRecorder(topkeys.Settings{Enabled: true}, now),
		records: activity.NewRecorder(0), process: activity.ProcessID(activity.RandomID()), origin: now,
	}
}

// recorders returns where the engine must count its checks. Both are nil if r is.
func (r *reporter) recorders() (*activity.Counts, *topkeys.Recorder) {
	if r == nil {
		return nil, nil
	}
	return &r.counts, r.top
}

// start begins to answer members, unless r is nil. The node must have all its parts.
func (r *reporter) start() {
	if r == nil {
		return
	}
	calls := r.node.calls
	calls.Go(func(ctx context.Context) { r.top.Run(ctx.Done()) })
	calls.Go(r.recordEachTick)
	calls.Handle(topkeys.Service, func(_ context.Context, _ string, request []byte) ([]byte, error) {
		return r.top.Serve(request, time.Now())
	})
	calls.Handle(activity.Service, r.serveUpdate)
}

// AddTotals adds the decisions of each one-line limit, and the causes of denied checks, to the totals that the node records.
func (n *Node) AddTotals(totals map[activity.Key]uint64) {
	n.inline.AddTotals(totals)
	n.engine.AddDeniedChecks(totals)
}

func (r *reporter) recordEachTick(ctx context.Context) {
	ticker := time.NewTicker(activity.TickLength)
	defer ticker.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
			totals := r.counts.Totals()
			r.node.AddTotals(totals)
			r.records.Record(activity.Ticks(time.Since(r.origin)), totals)
		}
	}
}

func (r *reporter) serveUpdate(ctx context.Context, _ string, request []byte) ([]byte, error) {
	first, err := activity.FirstAsked(request, r.process)
	if err != nil {
		return nil, err
	}
	r.records.SetHealth(r.health(ctx))
	u := r.records.Update(first)
	u.Process = r.process
	u.Now = time.Since(r.origin)
	return json.Marshal(u)
}

func (r *reporter) health(ctx context.Context) activity.Health {
	const recheckAfter = 200 * time.Millisecond // well within the time that a member waits for an update
	h := r.node.Health(activity.Reloads{})
	// A throttled node often loses its ownership lease for a moment, which should not show as a network split.
	if _, lacksMajority := h.Faults[activity.FaultNoMajority]; lacksMajority {
		select {
		case <-ctx.Done():
		case <-time.After(recheckAfter):
			h = r.node.Health(activity.Reloads{})
		}
	}
	h.Zone = r.node.options.Zone
	return h
}
