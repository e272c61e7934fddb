package resp

import (
	"errors"
	"sync"
	"time"

	"github.com/murmurate/murmurate/internal/base/listenerlabel"
	"github.com/murmurate/murmurate/internal/counter"
	"github.com/murmurate/murmurate/internal/node/decide"
	"github.com/murmurate/murmurate/internal/serve/resp/protocol"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

// batch is the commands of one connection that are counted and answered together. Connections
// share batches through a pool, so that an idle one holds only its input buffer.
type batch struct {
	conn   *conn
	engine *decide.Engine
	args   []string

	// command is being translated. It writes its reply to early if that is known at once.
	// Otherwise it adds to ops and pending.
	command *command
	early   protocol.Writer
	ops     []decide.Command
	pending []pending

	// out is the replies in order.
	out protocol.Writer
	// took is how long ops ran, and reported is how many decisions came of them.
	took     time.Duration
	reported int
	tally    tally

	checks checks
}

// pending is a command that waits for its operations.
type pending struct {
	command *command
	reply   replyFunc
	key     string
	// interval is that of CL.THROTTLE, in ns.
	interval int64
	// opsEnd and earlyEnd are the lengths of the batch's ops and early after this command.
	opsEnd, earlyEnd int
	resp3            bool
}

// replyFunc writes a command's reply to b.out, or returns an error. All of ops have a result.
type replyFunc func(b *batch, p *pending, ops []decide.Command) protocol.Failure

var batches = sync.Pool{New: func() any { return new(batch) }}

func newBatch(c *conn) *batch {
	b := batches.Get().(*batch)
	b.conn, b.engine, b.early.RESP3 = c, c.server.options.Engine, c.resp3
	return b
}

func (b *batch) release() {
	if cap(b.ops) <= 4*batchOps && cap(b.pending) <= 4*batchOps && cap(b.out.Buf) <= 4*batchBytes {
		b.conn, b.engine, b.out.Buf = nil, nil, b.out.Buf[:0]
		batches.Put(b)
	}
}

func (b *batch) full() bool {
	return len(b.ops) >= batchOps || len(b.pending) >= batchOps || len(b.early.Buf)+len(b.out.Buf) >= batchBytes
}

// translate runs a command's handler.
func (b *batch) translate(cmd *command, args []string) {
	b.command = cmd
	waiting := len(b.pending)
	if f := cmd.handle(b, args); len(b.pending) <= waiting { // EXEC empties pending
		b.answered(cmd, f)
	}
}

// answered counts a command that waits for nothing, and writes its error if it has one.
func (b *batch) answered(cmd *command, f protocol.Failure) {
	if f != "" {
		b.early.Fail(f)
	}
	b.count(cmd, f)
}

// add gives the current command an operation.
func (b *batch) add(key string, op counter.Op) {
	op.MaxLife = b.conn.server.maxLife.Load()
	b.ops = append(b.ops, decide.Command{Key: b.engine.Key(databases[b.conn.database], key), Op: op})
}

// later makes reply answer the current command, once the operations added for it have run.
func (b *batch) later(key string, reply replyFunc) *pending {
	b.pending = append(b.pending, pending{
		command: b.command, reply: reply, key: key,
		opsEnd: len(b.ops), earlyEnd: len(b.early.Buf), resp3: b.early.RESP3,
	})
	return &b.pending[len(b.pending)-1]
}

// single ends a handler with one operation.
func (b *batch) single(key string, op counter.Op, reply replyFunc) protocol.Failure {
	b.add(key, op)
	b.later(key, reply)
	return ""
}

// run counts, and appends all outstanding replies to out.
func (b *batch) run() {
	b.send(b.ops)
	b.reply()
}

// send runs ops on their owners.
func (b *batch) send(ops []decide.Command) {
	if len(b.pending) == 0 {
		return
	}
	if hook := b.conn.server.options.Hooks.Request; hook != nil {
		hook()
	}
	began := b.engine.Stopwatch()
	b.engine.Count(b.conn.server.ctx, limiter.OriginRedis, time.Time{}, ops)
	b.took = b.engine.Stopwatch() - began
}

func (b *batch) reply() {
	var opsEnd, earlyEnd int
	for i := range b.pending {
		p := &b.pending[i]
		ops := b.ops[opsEnd:p.opsEnd]
		b.out.Buf, b.out.RESP3 = append(b.out.Buf, b.early.Buf[earlyEnd:p.earlyEnd]...), p.resp3
		opsEnd, earlyEnd = p.opsEnd, p.earlyEnd
		f := failureOf(ops)
		if f == "" {
			f = p.reply(b, p, ops)
		} else if p.command.label != "" {
			b.report(p, &ops[0], decide.Failed)
		}
		if f != "" {
			b.out.Fail(f)
		}
		b.count(p.command, f)
	}
	b.out.Buf = append(b.out.Buf, b.early.Buf[earlyEnd:]...)
	b.engine.ReportDuration(b.took, b.reported)
	b.reported = 0
	b.discard()
	b.flushTally()
}

// discard forgets the commands that have not been answered into out.
func (b *batch) discard() {
	b.ops, b.pending, b.early.Buf = b.ops[:0], b.pending[:0], b.early.Buf[:0]
	b.checks.reset()
}

func failureOf(ops []decide.Command) protocol.Failure {
	for i := range ops {
		switch err := ops[i].Err; {
		case err == nil:
		case errors.Is(err, limiter.ErrFull):
			return "OOM no room for a new counter; raise the node's limit on keys, or add nodes"
		default:
			return "ERR the node is shutting down; retry on another node"
		}
	}
	return ""
}

// The labels of commands that are reported as decisions.
const (
	counterLabel  = listenerlabel.RedisCounter
	throttleLabel = listenerlabel.RedisThrottle
)

// report adds a command to the decision metrics, the dashboard and the top keys.
func (b *batch) report(p *pending, op *decide.Command, outcome decide.Outcome) {
	b.reported++
	b.engine.ReportOutcome(outcome, decide.Decision{
		Label: p.command.label, Limit: p.command.name, Outcome: outcome, Source: op.Source,
		Fingerprint: op.Key, Key: p.key[:min(len(p.key), policy.MaxKeyBytes)],
	})
}

// tally is a run of commands with one name that [Hooks.Commands] has not been told of.
type tally struct{ name, n, failed int }

func (b *batch) count(cmd *command, f protocol.Failure) {
	if cmd.index != b.tally.name {
		b.flushTally()
		b.tally.name = cmd.index
	}
	if b.tally.n++; f != "" {
		b.tally.failed++
	}
}

func (b *batch) flushTally() {
	if hook := b.conn.server.options.Hooks.Commands; hook != nil && b.tally.n > 0 {
		hook(b.tally.name, b.tally.n, b.tally.failed)
	}
	b.tally = tally{}
}
