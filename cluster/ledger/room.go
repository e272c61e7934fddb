package ledger

import (
	"cmp"
	"time"

	"github.com/murmurate/murmurate/limiter"
)

// A counter leaves the table when its period ends, and a flood could take its place at once. So the
// counter keeps its room during the following period: the table then takes it back even if it is full.
//
// A flood could use that to grow, by filling the table with new keys in each period before it brings
// back the old ones. So the ledger refuses a policy's new keys while the counters that keep their room
// would fill the table twice. That many are needed if every period has different keys.

// reservedRoom counts the counters of all books by Scope.Policy, and then by roomReservedUntil.
type reservedRoom map[uint64]map[int64]int

// roomSteps are the units to which roomReservedUntil rounds.
var roomSteps = [...]time.Duration{24 * time.Hour, 6 * time.Hour, time.Hour, 10 * time.Minute, time.Minute, 10 * time.Second, time.Second}

// roomReservedUntil returns the end of the period after a counter's own. It rounds up by at most a sixteenth
// of that period, so that reservedRoom stays small if each key has its own periods.
func roomReservedUntil(counter Value) int64 {
	info, found := periodInfoOf(counter)
	if !found || counter.End == never {
		return never // the book deletes a counter without periodInfo when its following period is over
	}
	step := max(info.Following/16, 1)
	for _, round := range roomSteps {
		if int64(round) <= step {
			step = int64(round)
			break
		}
	}
	until := counter.End + info.Following
	steps := (until + step - 1) / step
	return steps * step
}

// update follows the change of a counter. Either value may be absent.
func (k reservedRoom) update(old, value Value) {
	onlyUnitsDiffer := old.End == value.End && old.Extra == value.Extra
	if !onlyUnitsDiffer {
		k.add(value, 1)
		k.add(old, -1)
	}
}

func (k reservedRoom) add(counter Value, n int) {
	if !counter.Exists() {
		return
	}
	policy := scopeOf(counter).Policy
	counts := k[policy]
	if counts == nil {
		counts = make(map[int64]int)
		k[policy] = counts
	}
	until := roomReservedUntil(counter)
	counts[until] += n
	if counts[until] == 0 {
		delete(counts, until)
	}
	if len(counts) == 0 {
		delete(k, policy)
	}
}

// count returns how many counters of a policy keep their room at now.
func (k reservedRoom) count(policy uint64, now int64) (counters int) {
	for until, n := range k[policy] {
		if until > now {
			counters += n
		}
	}
	return counters
}

// claimRoom tells the table whether it must take the call's counters. It returns limiter.ErrFull
// if the call is for a new key of a policy that has too many.
func (d *draft) claimRoom(op limiter.Op, attempt limiter.Attempt) error {
	// A share has served the units of a reconciled call. A refusal would also hold up the calls of
	// other policies, which that share delivers in the same sequence.
	hasRoom := d.isReconciled() || d.keyKeepsRoom()
	for i := range d.durableCharges {
		d.limits[i].HasRoom = hasRoom
	}
	peeksAtRoom := op == limiter.Peek && d.call.Recheck
	isNewRequest := (op.Properties().Asks || peeksAtRoom) && attempt != limiter.RepeatedAttempt
	if isNewRequest && !hasRoom && d.m.keepsTooMuchRoom(d.stamp.Scope.Policy, d.now.Wall) {
		return limiter.ErrFull
	}
	return nil
}

// keyKeepsRoom reports whether any of the call's counters keeps its room. One is enough, so that a
// customer with a monthly quota is not refused for having left an hourly one unused.
func (d *draft) keyKeepsRoom() bool {
	for i, c := range d.durableCharges {
		if d.limits[i].End > d.now.Wall {
			return true
		}
		counter := d.counter(c)
		if counter.Exists() && roomReservedUntil(counter) > d.now.Wall {
			return true
		}
		if d.lastReset(c).at != 0 { // the reset has deleted the counter
			return true
		}
	}
	return false
}

func maxKeysOf(t *limiter.Table) int { return cmp.Or(t.Options().MaxKeys, limiter.DefaultMaxKeys) }

// maxReservedRoom returns how many counters of one policy may keep their room.
func (m *Machine) maxReservedRoom() int64 {
	bound := 2 * int64(maxKeysOf(m.options.Table))
	if m.options.Replicas != nil {
		bound *= 2 // a node replicates about as many counters as it owns
	}
	return bound
}

func (m *Machine) keepsTooMuchRoom(policy uint64, now int64) bool {
	bound := m.maxReservedRoom()
	if int64(m.counters) < bound {
		return false // the usual case needs no counting
	}
	return int64(m.reservedRoom.count(policy, now)) >= bound
}

// hasRoomToRestore reports whether a restore may add a counter to a full table. The backup of a
// flooded node can have all the reserved room of one policy, and the table's reserve for the others.
func (m *Machine) hasRoomToRestore(now int64) bool {
	var counters int64
	for policy := range m.reservedRoom {
		counters += int64(m.reservedRoom.count(policy, now))
	}
	bound := m.maxReservedRoom()
	return counters < bound+bound/8
}
