package limiter

import (
	"math"
	"slices"
	"time"

	"github.com/murmurate/murmurate/internal/base/codec"
)

// reader decodes the output of a writer. It bounds every number, so that corrupt input
// cannot cause an overflow later. After an error it returns zeros.
//
// Go evaluates the calls in a composite literal from first to last. So the order of the fields in
// this file's literals is the order of the encoding, and must match the writer's.
type reader struct {
	codec.Reader
	now int64 // Instant.Mono
	// Every subject must be in this partition, unless partitions is nil.
	partitions *partitions
	partition  uint
	// earlierCounters is set once a plain counter of release 0.2 has been read.
	earlierCounters bool
}

// number reads a varint from 0 to limit.
func (r *reader) number(limit int64) int64 {
	n := r.Uvarint()
	if n > uint64(limit) {
		r.Fail()
		return 0
	}
	return int64(n)
}

// flagged reports whether the next varint was written with its flag set (see
// [codec.AppendFlagged]). It does not consume the varint.
func (r *reader) flagged() bool {
	ahead := r.Reader
	_, flag := ahead.Flagged()
	return flag
}

// durationWithExtras reads a duration of 0 to limit ns, and the value of cell.extras that is
// packed into its low bits. extras is 0 if there is none.
func (r *reader) durationWithExtras(limit int64) (ns int64, extras uint32) {
	n, extras := r.WithExtras()
	if r.Bad || n > uint64(limit) {
		r.Fail()
		return 0, 0
	}
	return int64(n), extras
}

// lo reads a Subject.Lo, which must belong to the partition.
func (r *reader) lo() uint64 {
	lo := r.Uint64()
	if r.partitions != nil && r.partitions.of(lo) != r.partition {
		r.Fail()
	}
	return lo
}

// age reads an elapsed duration and returns the Instant.Mono at which it began, but no earlier
// than minClock.
func (r *reader) age(limit int64) int64 { return r.ago(r.number(limit)) }

func (r *reader) ago(age int64) int64 { return r.now - min(age, r.now-minClock) }

// deadline reads a remaining duration and returns the Instant.Mono at which it ends.
func (r *reader) deadline(limit int64) int64 { return r.now + r.number(limit) }

// wall reads an Instant.Wall.
func (r *reader) wall() int64 { return min(max(int64(r.Uint64()), minClock), maxClock) }

func (r *reader) holdID() HoldID       { return HoldID{Hi: r.Uint64(), Lo: r.Uint64()} }
func (r *reader) leaseID() LeaseID     { return LeaseID{Hi: r.Uint64(), Lo: r.Uint64()} }
func (r *reader) receiptID() ReceiptID { return ReceiptID{Hi: r.Uint64(), Lo: r.Uint64()} }

// readList reads a count followed by that many elements.
func readList[T any](r *reader, element func() T) (all []T) {
	// The count may be corrupt, so it is not used to allocate the list.
	for n := r.Uvarint(); n > 0 && !r.Bad; n-- {
		all = append(all, element())
	}
	return all
}

// decode parses an encoded state, resolving its relative times against now. It returns
// ErrState if the state is malformed or has a subject of another partition.
func decode(now Instant, encoded []byte, partitions *partitions, partition uint) (*snapshot, error) {
	r := reader{now: now.Mono, partitions: partitions, partition: partition, Reader: codec.Reader{Rest: encoded}}
	values := r.values()
	if r.Uint8() != stateVersion {
		return nil, ErrState
	}

	p := snapshotPool.Get().(*snapshot)
	p.values = values
	labeled := 0 // how many of p.cells the markers have covered
	for len(r.Rest) > 0 {
		switch kind := r.Uint8(); kind {
		case recordHolds:
			p.holds = append(p.holds, r.holds())
		case recordEnded:
			p.ended = append(p.ended, r.endedHold())
		case recordHolders:
			p.holders = append(p.holders, r.holders())
		case recordCharges:
			p.charges = append(p.charges, r.charges())
		case recordSettled:
			p.settled = append(p.settled, r.settledCharge())
		case recordBatch:
			p.batches = append(p.batches, r.batchRecord())
		case recordGone:
			id := r.counter(Algorithm(r.Uint8()))
			if id.algorithm == Concurrency { // has no cell to delete; see extension.go
				r.extension(id.cellKey, p)
			} else {
				p.deleted = append(p.deleted, id)
			}
		case recordEdited:
			id := r.counter(Algorithm(r.Uint8()))
			p.edits = append(p.edits, counterEdit{counter: id, listEdit: r.edit(id.algorithm)})
		case recordChanges:
			p.incremental = true
		default:
			p.cells = append(p.cells, labeledCell{cell: r.cell(Algorithm(kind), &p.logs)})
			labeled += r.labelCells(p.cells[labeled:])
		}
	}

	// A full state replaces the partition, so an edit in it would have nothing to apply to.
	hasEdits := len(p.edits) > 0 || slices.ContainsFunc(values, keyedValue.isDelta)
	if r.Bad || (hasEdits && !p.incremental) {
		return nil, ErrState
	}
	p.earlierCounters = r.earlierCounters
	return p, nil
}

// counter reads the key of a counter whose algorithm has already been read.
func (r *reader) counter(a Algorithm) counterKey {
	if !(a &^ cooldownBit).known() {
		r.Fail()
	}
	key := cellKey{lo: r.lo(), hi: r.Uint64()}
	return counterKey{cellKey: key, algorithm: a}
}

// cell reads a counter or cooldown. It stores the entries of a sliding log in logs.
func (r *reader) cell(a Algorithm, logs *logSlab) cell {
	if a == Concurrency { // stored as holders, never as a cell
		r.Fail()
	}

	e := cell{id: r.counter(a).cellKey, kind: a}
	life, extras := r.durationWithExtras(math.MaxInt64)
	e.expires = tickAfter(r.now, life)
	e.flags = cellFlags(extras >> extrasFlagsShift)

	if a == SlidingLog {
		e.state = r.log(logs).state()
	} else {
		e.state = r.state(a)
	}

	// Release 0.2 stored no origin, which reads as OriginPolicy. No policy has plain counters.
	isPlainCounter := a == counterAlgorithm && isCounter(&e.state)
	if isPlainCounter && e.origin() == OriginPolicy {
		e.flags |= cellFlags(OriginRedis)
		r.earlierCounters = true
	}

	if a&cooldownBit != 0 {
		cooldown := cooldownStateOf(e.state)
		cooldown.tally = int64(uint16(extras)) // the shortfall; the offenses are in an annex
		e.state = cooldown.state()
		return e
	}
	e.pace = pace(extras)
	if e.pace.rate() > paceOf(MaxCount) {
		r.Fail()
	}
	return e
}

// state reads the output of writer.state.
func (r *reader) state(a Algorithm) state {
	switch a {
	case TokenBucket, LeakyBucket:
		return bucket{
			spent:    r.number(maxSpent),
			fraction: r.number(maxPeriod),
			last:     r.age(math.MaxInt64),
		}.state()
	case SlidingWindow:
		return slidingState{
			start:    r.wall(),
			current:  r.number(maxSpent),
			previous: r.number(maxSpent),
		}.state()
	case SlidingLog:
		return logPosition{at: r.age(math.MaxInt64)}.state()
	case FixedWindow, Quota:
		used := r.number(maxSpent)
		end := r.wall()
		return windowState{used: used, end: end}.state()
	case Concurrency: // has holders instead of a state
		r.Fail()
		return state{}
	default: // a cooldown
		began := r.age(math.MaxInt64)
		length := r.number(int64(MaxCooldown))
		return cooldownState{began: began, longest: time.Duration(length)}.state()
	}
}

// log reads a sliding log into logs. Its entries must be in time order.
func (r *reader) log(logs *logSlab) (g callLog) {
	latest := int64(minClock)
	for {
		units := r.number(maxNarrowUnits)
		if units == 0 { // the end of the log, or an error
			return g
		}

		age := r.number(math.MaxInt64)
		if units == maxNarrowUnits {
			units += r.furtherUnits(age)
		}

		at := r.ago(age)
		if at < latest {
			r.Fail()
			return g
		}
		latest = at
		g = logs.push(g, at, units)
	}
}

// furtherUnits reads the digits that follow a full log entry of the given age; see [writer.logEntry].
func (r *reader) furtherUnits(age int64) (units int64) {
	const n = maxNarrowUnits
	for _, weight := range [...]int64{1, n, n * n, n * n * n} {
		ahead := *r
		digit := ahead.number(min(n, maxSpent/weight))
		digitAge := ahead.number(math.MaxInt64)
		if ahead.Bad || digit == 0 || digitAge != age {
			break
		}
		*r = ahead
		units += digit * weight
	}
	return units
}

// holds reads the open holds of one subject.
func (r *reader) holds() subjectHolds {
	return subjectHolds{
		subject: Subject{Lo: r.lo(), Hi: r.Uint64()},
		open:    readList(r, r.hold),
	}
}

func (r *reader) hold() hold {
	h := hold{
		id:       r.holdID(),
		expires:  r.deadline(int64(MaxLapse)),
		reserved: int(r.number(3 * MaxCharges)), // a counter, a block and a receipt for each
		loanRate: refillRate{count: r.number(MaxCount), period: r.number(maxPeriod)},
		units:    readList(r, r.heldUnits),
	}

	ofOneTokenBucket := len(h.units) == 1 && h.units[0].algorithm == TokenBucket
	if h.isLoan() && !ofOneTokenBucket {
		r.Fail()
	}
	return h
}

func (r *reader) heldUnits() heldUnits {
	return heldUnits{
		tag:       r.Uint64(),
		algorithm: Algorithm(r.Uint8()),
		cost:      r.number(math.MaxInt64),
	}
}

func (r *reader) endedHold() endedHold {
	return endedHold{
		lo: r.lo(),
		id: r.holdID(),
		at: r.age(endedHoldRetention),
	}
}

// holders reads the holders of one concurrency limit.
func (r *reader) holders() limitHolders {
	h := limitHolders{counterKey: r.counter(Algorithm(r.Uint8()))}
	if h.algorithm != Concurrency {
		r.Fail()
	}
	h.holders = readList(r, r.holder)

	group := r.marker(1).group
	for i := range h.holders {
		h.holders[i].group = group
	}
	return h
}

func (r *reader) holder() holder {
	return holder{
		lease:   r.leaseID(),
		inline:  r.flagged(),
		expires: r.deadline(maxPeriod),
	}
}

// charges reads the open charges of one counter.
func (r *reader) charges() counterCharges {
	c := counterCharges{counterKey: r.counter(Algorithm(r.Uint8()))}
	if !c.algorithm.known() || c.algorithm == Concurrency { // also rejects cooldowns
		r.Fail()
	}
	c.open = readList(r, func() openCharge { return r.charge(c.algorithm) })
	return c
}

func (r *reader) charge(a Algorithm) openCharge {
	return openCharge{
		id:       r.receiptID(),
		until:    r.deadline(refundableFor(ReceiptLife)),
		cost:     r.number(math.MaxInt64),
		position: r.state(a),
	}
}

func (r *reader) settledCharge() settledCharge {
	return settledCharge{
		lo:     r.lo(),
		id:     r.receiptID(),
		inline: r.flagged(),
		ends:   r.deadline(settledRetention),
	}
}

func (r *reader) batchRecord() batchRecord {
	return batchRecord{
		lo:       r.lo(),
		sequence: r.Uint64(),
		number:   r.Uint64(),
		charged:  r.Uint64(),
		expires:  r.deadline(batchRetention),
		conserve: r.Uint8() != 0,
	}
}
