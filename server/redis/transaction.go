package redis

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/murmurate/murmurate/internal/node/decide"
	"github.com/murmurate/murmurate/limiter/keyspace"
	"github.com/murmurate/murmurate/server/redis/internal/protocol"
)

// transaction is the state between MULTI and EXEC.
type transaction struct {
	open, failed bool
	// text is the queued commands as they were sent.
	text          []byte
	commands, ops int
	// held is the memory that has been reserved for the queue and for running it.
	held int
}

const errDiscarded protocol.Failure = "EXECABORT Transaction discarded because of: "

var (
	errQueueFull = protocol.Failure(fmt.Sprintf("ERR a transaction may have %d operations; split it, or use a pipeline without MULTI", maxQueued))
	errNotAtomic = protocol.Failure(fmt.Sprintf(
		"more than %d commands on one key cannot be atomic; split it, or use a pipeline without MULTI", decide.MaxAtomic))
)

// discarded returns the error of an EXEC that has run nothing because of cause.
func discarded(cause protocol.Failure) protocol.Failure {
	return errDiscarded + protocol.Failure(strings.TrimPrefix(string(cause), "ERR "))
}

func (c *conn) endTransaction() {
	c.unwatch()
	c.hold(-c.tx.held)
	c.tx = transaction{}
}

func multi(b *batch, _ []string) protocol.Failure {
	if b.conn.tx.open {
		return "ERR MULTI calls can not be nested"
	}
	b.conn.tx.open = true
	b.early.OK()
	return ""
}

func discard(b *batch, _ []string) protocol.Failure {
	if !b.conn.tx.open {
		return "ERR DISCARD without MULTI"
	}
	b.conn.endTransaction()
	b.early.OK()
	return ""
}

func (b *batch) queue(cmd *command, args []string, text string) {
	if tx := &b.conn.tx; !tx.failed {
		ops := 1
		switch {
		case cmd.join != nil:
			ops = (len(args) - 1) / cmd.keyStep()
		case cmd.flags&scripted != 0:
			ops += len(args) / 16 // for the memory of the keys
		case cmd.flags&verbose != 0:
			ops = 16 * len(args) // for the memory of the reply
		}
		size := 2*len(text) + ops*queuedOpBytes // the text is copied by EXEC
		tx.commands++
		tx.ops += ops
		tx.held += size
		switch allowed := b.conn.hold(size); {
		case tx.ops > maxQueued:
			b.reject(cmd, errQueueFull)
			return
		case !allowed:
			b.reject(cmd, errMemory)
			return
		}
		tx.text = append(tx.text, text...)
	}
	b.early.Raw("+QUEUED\r\n")
}

func exec(b *batch, _ []string) protocol.Failure {
	c := b.conn
	if !c.tx.open {
		return "ERR EXEC without MULTI"
	}
	defer c.endTransaction()
	switch {
	case c.tx.failed:
		return "EXECABORT Transaction discarded because of previous errors."
	case c.watched.refused:
		return errWatchRefused
	}
	if c.tx.held > freeBytes {
		if !c.transfer.Run() {
			return errMemory
		}
		defer c.transfer.Await()
	}
	b.reply() // nothing is pending, but discard must not drop earlier replies
	b.atomic = true
	before := c.session
	b.early.Array(c.tx.commands)
	for text := string(c.tx.text); text != ""; {
		var size int
		b.args, size, _ = parse(text, b.args[:0], &trusted)
		b.translate(lookup(b.args[0]), b.args, text[:size])
		text = text[size:]
	}
	f := b.commit()
	if f == "" {
		b.reply()
		return ""
	}
	b.discard()
	c.session = before
	b.early.RESP3 = before.resp3
	if f == errChanged {
		b.early.NullArray()
		return ""
	}
	return discarded(f)
}

// commit runs the part of a transaction that can fail as a whole. [batch.reply] runs the rest.
func (b *batch) commit() protocol.Failure {
	watching := b.conn.watched.active()
	if watching || len(b.tasks.list) > 0 {
		b.reroute(true)
		b.ops = b.ops[:0]
	}
	if f := b.admitTransaction(); f != "" {
		return f
	}
	if !b.sendAtomically() {
		return errNotAtomic
	}
	if watching {
		return b.runWatched()
	}
	return ""
}

// sendAtomically runs the operations of each key as one step. It runs none if a key has too many.
func (b *batch) sendAtomically() bool {
	if len(b.ops) <= decide.MaxAtomic {
		b.send(b.ops)
		return true
	}
	// Count starts a new round at a key that does not fit, so no key is split if they are sorted.
	order := make([]int, len(b.ops))
	for i := range order {
		order[i] = i
	}
	slices.SortFunc(order, func(i, j int) int {
		x := b.ops[i].Key
		y := b.ops[j].Key
		return cmp.Or(cmp.Compare(x.Hi, y.Hi), cmp.Compare(x.Lo, y.Lo), i-j)
	})
	steps := make([]decide.Command, 0, len(order))
	stepOf := make([]int, len(order)) // by position in order
	for first, end := 0, 0; first < len(order); first = end {
		for end < len(order) && b.ops[order[end]].Key == b.ops[order[first]].Key {
			end++
		}
		firstStep := len(steps)
		for n := first; n < end; n++ {
			op := &b.ops[order[n]]
			if n == first || end-first <= decide.MaxAtomic || !combine(&steps[len(steps)-1].CounterOp, &op.CounterOp) {
				steps = append(steps, *op)
			}
			stepOf[n] = len(steps) - 1
		}
		if len(steps)-firstStep > decide.MaxAtomic {
			return false
		}
	}
	b.send(steps)
	for n, i := range order {
		op := &b.ops[i]
		step := &steps[stepOf[n]]
		op.Result = step.Result
		op.Source = step.Source
		op.Err = step.Err
		if isPlainAdd(&op.CounterOp) && op.Result.Applied {
			op.Result.Value = op.Result.Before + op.Value
			step.Result.Before = op.Result.Value
		}
	}
	return true
}

// combine adds next to sum, if both are plain additions in one direction. This lets through the
// commonest long transaction: redis-py wraps every pipeline in MULTI by default.
func combine(sum, next *keyspace.CounterOp) bool {
	total := sum.Value + next.Value
	if !isPlainAdd(sum) || !isPlainAdd(next) || (sum.Value < 0) != (next.Value < 0) || (total < 0) != (next.Value < 0) {
		return false
	}
	sum.Value = total
	return true
}

func isPlainAdd(op *keyspace.CounterOp) bool {
	return op.Kind == keyspace.OpAdd && op.Flags == 0 && op.Expiry.When == keyspace.KeepExpiry
}
