package overload

import (
	"time"

	"github.com/murmurate/murmurate/internal/timing"
	"github.com/murmurate/murmurate/limiter"
)

// This file describes how busy a node is, and decides what becomes of a check that is late.
//
// A node can be busy with few checks, because it shares its process with an application whose handlers
// use the CPU. It then reads its peers' messages late, and they look as if they had failed. So a [Meter]
// measures how long the process waits for a processor, and owners tell each other the result in their
// heartbeats. Every timeout that takes silence for a failure grows by [Load.Slack].
//
// [Judge] takes the load and a [Check], which has what is known about a late call and its key's owner. It
// says whether the call waits, is decided by its failure mode or is refused, and gives the [limiter.Cause].
// [Check.Overtime] says for how long it may wait.
//
// # What is not promised
//
//   - The load is an estimate. It decides when nodes give up on each other, but never whether an
//     ownership lease is valid.
//   - A process that gets no CPU at all cannot say that it is busy. Its peers treat it as failed.

// liveWithin is how recently an idle owner must have answered to be [Live]. It is well below the
// deadline, so that a call that was sent just as its owner failed ends in a share and not in a refusal.
const liveWithin = timing.Deadline / 2

// LiveWithin returns how recently an owner must have answered this node to be [Live].
func (l Load) LiveWithin() time.Duration { return liveWithin + l.Slack() }

// Check describes a check that its key's owner has not decided.
type Check struct {
	Owner    Owner
	Stage    Stage
	Priority Priority
	Kind     Kind
}

// Owner is what a node knows about the owner of a key.
type Owner uint8

const (
	// Gone means that the owner has failed or is cut off, and that no other is expected soon.
	Gone Owner = iota
	// Expected means that the owner has only just fallen silent, or that another is taking over.
	Expected
	// Live means that the owner answers this node, although it has not decided this check.
	Live
	// Declined means that the owner has answered that it could not store the count, or not in time.
	Declined
)

// Stage is how much of its time a check has used.
type Stage uint8

const (
	// BeforeDeadline lasts for as long as a check waits for an owner that may have failed.
	BeforeDeadline Stage = iota
	// InOvertime is the further time for which a check may wait for an owner that is only slow.
	InOvertime
	// OutOfTime means that the check must be answered now.
	OutOfTime
)

// Priority is what matters most to the caller of a late check.
type Priority uint8

const (
	// Exact is the default: the limit must hold for as long as its owner lives.
	Exact Priority = iota
	// Prompt accepts a share at the deadline, unless a flood has made the check late. It is for gateways,
	// cluster.deadline and on_unreachable: share.
	Prompt
	// Available is never refused. It is for Envoy, soft quotas and on_unreachable: allow. The router does
	// not know the last, so such a check still gets its overtime.
	Available
)

// Kind is the sort of call that is late.
type Kind uint8

const (
	// Ordinary is a check without a durable limit.
	Ordinary Kind = iota
	// BanLookup asks whether a key is banned, for a policy that covers the request but does not count it.
	// It has no share, so the request passes if the lookup falls back.
	BanLookup
	// Durable is a check with a durable limit that only its owner may decide.
	Durable
	// Joined is a Durable check of a request that has several.
	Joined
	// DurableOrShare is any other call with a durable limit. Its policy prefers a share, or it is no check.
	DurableOrShare
	// Background is a call for which no client waits, such as the report of a share's usage.
	Background
)

// Action is what becomes of a late check.
type Action uint8

const (
	// Wait means that the check goes on waiting for an owner.
	Wait Action = iota
	// FallBack means that the failure mode decides the check, which by default uses this node's share.
	FallBack
	// Refuse means that the check gets 503 and is not charged.
	Refuse
)

// Judge decides what becomes of a late check on a node with load l, and says why the check is late.
func Judge(l Load, c Check) (Action, limiter.Cause) {
	cause := causeOf(l, c.Owner)
	switch {
	case waits(l, c):
		return Wait, cause
	case refuses(l, c):
		return Refuse, cause
	default:
		return FallBack, cause
	}
}

// Overtime returns how long after its deadline the check may wait for an owner that is only slow.
// It does not depend on the Owner or the Stage.
func (c Check) Overtime() time.Duration {
	switch {
	case c.Priority != Exact, c.Kind == DurableOrShare:
		return 0 // the caller prefers another answer to a wait
	case c.Kind == Background:
		return 0 // it is repeated later
	case c.Kind == Joined:
		return 0 // soon after the deadline, the owners complete the request themselves
	case c.Kind == Durable:
		return timing.DurableOvertime
	default:
		return timing.Overtime
	}
}

func waits(l Load, c Check) bool {
	switch {
	case c.Owner == Gone, c.Owner == Declined, c.Stage == OutOfTime:
		return false
	case c.Stage == BeforeDeadline:
		return true
	default:
		// Idle nodes would have completed a takeover by the deadline, but busy ones need longer.
		return c.Overtime() > 0 && (c.Owner == Live || l.Slack() > 0)
	}
}

func refuses(l Load, c Check) bool {
	if c.Kind == BanLookup && l.Idle() {
		// A lookup is refused only so that a caller cannot lift its ban by keeping the nodes busy.
		return false
	}

	// An owner that is only slow is still counting, so a share would be a second limit.
	onlySlow := c.Owner == Live || (c.Owner == Declined && !l.Idle())
	switch c.Priority {
	case Exact:
		return onlySlow
	case Prompt:
		return onlySlow && l.Queue != Empty // or a caller could raise its limit by sending more checks
	default:
		return false
	}
}

func causeOf(l Load, owner Owner) limiter.Cause {
	switch {
	case owner == Declined:
		return limiter.CauseNotStored
	case owner != Live:
		return limiter.CauseOwnerUnreachable
	case l.ShortOfCPU():
		return limiter.CauseOverloaded
	default:
		return limiter.CauseOwnerSlow
	}
}
