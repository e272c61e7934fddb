package decide

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/murmurate/murmurate/internal/overload"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/limiter/keyspace"
)

// MaxAtomic is how many commands on one key [Engine.Count] runs as one step.
const MaxAtomic = limiter.MaxCounterOps

// MinCountWait is how long [Engine.Count] waits for an owner if a shorter deadline is set. It outlasts
// a handoff on a busy machine: the callers of plain counters are used to exact values, and have
// timeouts of their own.
const MinCountWait = 500 * time.Millisecond

// ErrLate means that a live owner has not answered a command in time. If the owner still applies an
// addition, this node takes it back.
var ErrLate = errors.New("the node is overloaded, and the command may have been applied; retry later, or give the cluster more CPU")

// Command is an operation on a plain counter, with the place for its answer.
type Command struct {
	// Key is from [Engine.Key].
	Key limiter.Subject
	// Group is the limiter.Charge.Group of the counter. Redis keys have none.
	Group uint32
	// Op is the operation. [Engine.Count] sets its Result.
	keyspace.CounterOp

	// Source is SourceOwner, SourceStandby, or SourceShare if a node counted by itself.
	Source limiter.Source
	// Err means that there is no Result: limiter.ErrFull if no room is left for a new counter,
	// ErrClosed, ErrLate, or the context's error if the caller has gone. Only in the last two cases can the
	// operation have been applied.
	Err error
}

// Namespace keeps the keys of a listener apart from all others.
type Namespace struct{ name string }

// NamespaceOf returns the namespace of a listener. No policy can have its name.
func NamespaceOf(listener string) Namespace { return Namespace{"\x00" + listener} }

// Key returns the fingerprint of a listener's key.
func (e *Engine) Key(namespace Namespace, key string) limiter.Subject {
	return e.options.Identity.Subject(namespace.name, key)
}

// KeyLayout returns what the cluster has agreed about the subjects of Redis keys.
func (e *Engine) KeyLayout() *KeyLayout { return e.options.KeyLayout }

// Count runs a listener's commands on their keys' owners. If an owner does not answer in time, this node
// counts by itself and reconciles later.
//
// Commands on one key run in order. Up to [MaxAtomic] of them run as one step, which no other
// caller can interleave with. Commands on different keys run in any order. Once a command
// gets keyspace.CounterResult.NeedsProgram, so do the later ones on its key.
//
// It waits for other nodes until p.Deadline, unless that is zero, and in each round for as
// long as a check would, but at least half a second.
// A round holds up to 128 keys, with one step for each.
func (e *Engine) Count(ctx context.Context, o limiter.Origin, p *Pass, commands []Command) {
	r := roundPool.Get().(*round)
	defer roundPool.Put(r)
	var refused map[limiter.Subject]bool
	for len(commands) > 0 {
		n := r.group(commands, refused)
		e.runRound(ctx, o, p, r, commands[:n])
		if n == len(commands) {
			return
		}
		for i := range commands[:n] {
			if c := &commands[i]; c.Result.NeedsProgram && c.Err == nil {
				if refused == nil {
					refused = map[limiter.Subject]bool{}
				}
				refused[c.Key] = true
			}
		}
		commands = commands[n:]
	}
}

// round is the memory for one call of the router.
type round struct {
	// keys are the different keys, each with the indexes of its commands.
	keys    []limiter.Subject
	indexes [chunkSize][]int
	// slots is a hash table of positions in keys, plus 1.
	slots [2 * chunkSize]uint8

	calls   [chunkSize]limiter.Call
	jobs    [chunkSize]limiter.Job
	ops     []keyspace.CounterOp
	charges []limiter.Charge
	results []limiter.Result
}

var roundPool = sync.Pool{New: func() any { return new(round) }}

// group groups the leading commands by key in r, and returns how many fit in the round.
// It answers those whose keys are refused.
func (r *round) group(commands []Command, refused map[limiter.Subject]bool) int {
	r.keys = r.keys[:0]
	clear(r.slots[:])
	for i := range commands {
		key := commands[i].Key
		if refused != nil && refused[key] {
			commands[i].Result = keyspace.CounterResult{NeedsProgram: true}
			commands[i].Err = nil
			continue
		}
		slot := uint8(key.Hi)
		for r.slots[slot] != 0 && r.keys[r.slots[slot]-1] != key {
			slot++
		}
		if r.slots[slot] == 0 {
			if len(r.keys) == chunkSize {
				return i
			}
			r.indexes[len(r.keys)] = r.indexes[len(r.keys)][:0]
			r.keys = append(r.keys, key)
			r.slots[slot] = uint8(len(r.keys))
		}
		indexes := &r.indexes[r.slots[slot]-1]
		if len(*indexes) == MaxAtomic {
			return i
		}
		*indexes = append(*indexes, i)
	}
	return len(commands)
}

// runRound sends one call for each key of r, and copies the results to commands.
func (e *Engine) runRound(ctx context.Context, o limiter.Origin, p *Pass, r *round, commands []Command) {
	r.ops = slices.Grow(r.ops[:0], len(commands))
	r.results = slices.Grow(r.results[:0], len(commands))[:len(commands)]
	r.charges = r.charges[:0]
	jobs := r.jobs[:len(r.keys)]
	for k, key := range r.keys {
		from := len(r.ops)
		for _, i := range r.indexes[k] {
			r.ops = append(r.ops, commands[i].CounterOp)
		}
		r.calls[k] = limiter.NewUpdate(o, key, r.ops[from:])
		r.charges = limiter.SetCounterGroup(&r.calls[k], commands[r.indexes[k][0]].Group, r.charges)
		j := &jobs[k]
		j.Call = &r.calls[k]
		j.Results = r.results[from:len(r.ops)]
		j.Err = ErrClosed
	}
	e.sendRound(ctx, p.Deadline, jobs)
	for k := range jobs {
		j := &jobs[k]
		if j.Err != nil {
			j.Err = e.countLocally(ctx, p, j)
		}
		for n, i := range r.indexes[k] {
			c := &commands[i]
			c.Result = j.Call.Counter[n].Result
			c.Source = j.Results[n].Source
			c.Err = j.Err
		}
	}
}

// sendRound routes jobs. If the node has closed, it leaves them unchanged, so the caller must set
// each Err to ErrClosed beforehand.
func (e *Engine) sendRound(ctx context.Context, deadline time.Time, jobs []limiter.Job) {
	if e.closed() {
		return
	}
	if !deadline.IsZero() {
		ctx = overload.WithPriority(ctx, overload.Available) // the listener's own deadline has no overtime
	}
	// With default settings the router's own deadline is the right one, which saves reading the clock.
	if wait := e.options.Router.TimeForCall(ctx); wait < MinCountWait || !deadline.IsZero() {
		latest := e.started.Add(time.Since(e.started) + max(wait, MinCountWait)) // time.Now would read the wall clock too
		if deadline.IsZero() || latest.Before(deadline) {
			deadline = latest
		}
	}
	e.options.Router.DoEachBy(ctx, deadline, jobs)
}

// countLocally decides a job that its owner did not.
func (e *Engine) countLocally(ctx context.Context, p *Pass, j *limiter.Job) error {
	if unanswered(j.Err) {
		p.missedRound = true
	}
	if cancelled(ctx) {
		return ctx.Err()
	}
	if errors.Is(j.Err, ErrClosed) {
		return ErrClosed
	}

	priority := overload.Available
	mayAdmit := j.Call.Op == limiter.Execute || slices.ContainsFunc(j.Call.Counter, needsValue)
	if mayAdmit && p.Deadline.IsZero() {
		priority = overload.Exact // a local copy may start empty, and so would renew the client's limit
	}
	action, cause := e.judge(ctx, j.Err, overload.Check{Priority: priority})
	e.warnings.ownerFailed(e.options.View().OwnerID(j.Call.Subject), j.Call.Charges[0].Origin.String(), cause, j.Err)
	switch {
	case cause == limiter.CauseOwnerFull:
		e.observeCause(cause, limiter.SourceFailClosed)
		return limiter.ErrFull
	case action == overload.Refuse:
		e.observeCause(cause, limiter.SourceFailClosed)
		return ErrLate
	}
	e.observeCause(cause, limiter.SourceShare)
	return e.options.Share.Do(j.Call, j.Results, !NotCharged(j.Err))
}

// needsValue reports whether a client may admit a request because of the result of op. The other operations
// complete or undo an earlier one.
func needsValue(op keyspace.CounterOp) bool {
	givesBack := op.Kind == keyspace.OpAdd && op.Value < 0
	return !givesBack && op.Kind != keyspace.OpExpire && op.Kind != keyspace.OpDelete
}
