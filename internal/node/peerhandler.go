package node

import (
	"errors"
	"slices"
	"time"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/internal/overload"
	"github.com/murmurate/murmurate/internal/timing"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/limiter/keyspace"
	"github.com/murmurate/murmurate/ring"
	"github.com/murmurate/murmurate/transport"
)

const (
	// replyShare is the part of a forwarded call's time, a fifth, that the owner does
	// not spend waiting for its disk. A charge made at the very end of that time
	// would be answered after the asking node has refused the request.
	replyShare = 5
	holdPoll   = 5 * time.Millisecond
)

// decider is the part of a replication.Owner that a peerHandler uses.
type decider interface {
	Do(call *limiter.Call, results []limiter.Result) (cluster.Kept, error)
	UsesPool(call *limiter.Call) bool
}

// peerHandler answers forwarded calls.
type peerHandler struct {
	Owner decider
	// Table holds the Owner's counters.
	Table *limiter.Table
	// Meter says how busy the node is.
	Meter *overload.Meter
	// Runner runs programs. It may be nil.
	Runner keyspace.Runner
}

// Handle implements transport.Handler.
func (h peerHandler) Handle(call *limiter.Call, results []limiter.Result) transport.Verdict {
	verdict := h.decide(call, results)
	if h.awaitsLease(call, verdict) && !h.Meter.Load().ShortOfCPU() { // polling would delay the ownership lease further
		verdict.Later = h.holdLater(call, results)
	}
	return verdict
}

func (h peerHandler) decide(call *limiter.Call, results []limiter.Result) transport.Verdict {
	if call.Program != nil {
		call.Program.Runner = h.Runner
	}
	kept, err := h.Owner.Do(call, results)
	verdict := verdictOf(err)
	if kept != nil {
		late := chargesLate(call)
		verdict.Later = func(within time.Duration) transport.Verdict { return awaitKept(kept, late, within) }
	}
	return verdict
}

// HandleMaybeStale is Handle for a call that the network may have held back. If this node was cut off
// meanwhile, the standby has decided the call, and a charge to the pool would count it a second time.
// So would waiting for the ownership lease, with which the standby's count comes back. A sender that is
// still waiting sends the call again.
func (h peerHandler) HandleMaybeStale(call *limiter.Call, results []limiter.Result) transport.Verdict {
	if h.Owner.UsesPool(call) {
		return transport.Verdict{Code: transport.CodeElsewhere}
	}
	return h.decide(call, results)
}

// awaitsLease reports whether this node has the counters of a check, and expects to be allowed
// to decide it soon.
func (h peerHandler) awaitsLease(call *limiter.Call, v transport.Verdict) bool {
	return v.Code == transport.CodeElsewhere && v.Holder == "" && call.Purpose == limiter.ForCheck &&
		h.Table.Has(ring.Partition(call.Subject.Point()))
}

// holdLater returns the deferred verdict of a call that waits for the ownership lease.
func (h peerHandler) holdLater(call *limiter.Call, results []limiter.Result) transport.Later {
	// The connection reuses the call's memory, except for the parts that receive the outcome. It
	// encodes the reply from those, so the copy must share them.
	held := limiter.CloneCall(call)
	held.Counter = call.Counter
	return func(within time.Duration) transport.Verdict { return h.hold(held, results, within) }
}

// hold retries a check until the ownership lease is renewed. Leases lapse when round trips are
// long, and then the sender has no time to send the check again.
func (h peerHandler) hold(call *limiter.Call, results []limiter.Result, within time.Duration) transport.Verdict {
	began := time.Now()
	verdict := transport.Verdict{Code: transport.CodeElsewhere}
	for h.awaitsLease(call, verdict) && time.Since(began)+holdPoll <= min(within/2, timing.LeaseWait) {
		time.Sleep(holdPoll)
		kept, err := h.Owner.Do(call, results)
		if kept != nil {
			return awaitKept(kept, chargesLate(call), within-time.Since(began))
		}
		verdict = verdictOf(err)
	}
	return verdict
}

// awaitKept waits for the disk, the standby or a slow program.
func awaitKept(kept cluster.Kept, late bool, within time.Duration) transport.Verdict {
	if late {
		within -= within / replyShare
	}
	return verdictOf(kept(within))
}

// chargesLate reports whether call is final only after its wait: a slow program has not run yet, and a
// durable charge is rolled back if its write is late. Such a wait must leave time for the reply.
func chargesLate(call *limiter.Call) bool {
	return call.Op == limiter.Execute || slices.ContainsFunc(call.Charges, func(c limiter.Charge) bool { return c.Limit.Durable })
}

func verdictOf(err error) transport.Verdict {
	elsewhere, is := errors.AsType[*cluster.ElsewhereError](err)
	switch {
	case err == nil:
		return transport.Verdict{Code: transport.CodeOK}
	case errors.Is(err, cluster.ErrInDoubt):
		return transport.Verdict{Code: transport.CodeInDoubt}
	case is:
		return transport.Verdict{Code: transport.CodeElsewhere, Holder: elsewhere.Holder}
	case errors.Is(err, limiter.ErrFull):
		return transport.Verdict{Code: transport.CodeFull}
	case errors.Is(err, cluster.ErrNotKept):
		return transport.Verdict{Code: transport.CodeNotKept}
	}
	return transport.Verdict{Code: transport.CodeInvalid}
}
