package redis

import (
	"cmp"
	"errors"

	"github.com/murmurate/murmurate/internal/node/decide"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
	"github.com/murmurate/murmurate/server/redis/internal/protocol"
)

// reply runs the tasks, once the operations have run, and appends all outstanding replies to out.
// Outside a transaction, it suspends the batch and reports false if out must be sent first.
func (b *batch) reply() (finished bool) {
	if b.written == 0 {
		b.reroute(false)
		b.linkTasks()
	}
	for b.written < len(b.pending) {
		p := &b.pending[b.written]
		if len(b.out.Buf) >= batchBytes && len(b.tasks.list) > 0 && b.written > 0 && !b.atomic {
			b.starved = false
			b.hold(b.tasks.unwritten + cap(b.early.Buf) + len(b.pending)*queuedOpBytes)
			b.suspend()
			return false
		}
		b.out.Buf = append(b.out.Buf, b.early.Buf[b.copied:p.earlyEnd]...)
		b.out.RESP3 = p.resp3
		b.copied = p.earlyEnd
		from := len(b.out.Buf)
		first := b.written
		f := b.writeNext()
		for b.pending[b.written-1].continued {
			f = cmp.Or(f, b.writeNext())
		}
		if f != "" {
			b.out.Buf = b.out.Buf[:from]
			b.out.Fail(f)
		} else if p.command.join != nil {
			p.command.join(&b.out, from, b.written-first)
		}
		b.count(p.command, b.out.Buf[from] == '-')
	}
	b.out.Buf = append(b.out.Buf, b.early.Buf[b.copied:]...)
	b.engine.ReportDuration(b.took, b.reported)
	b.discard()
	b.flushTally()
	return true
}

// writeNext writes the reply for the next element of b.pending, or returns an error.
func (b *batch) writeNext() (f protocol.Failure) {
	switch p := &b.pending[b.written]; p.route {
	case byCounter:
		f = b.writeResult(p, &b.ops[p.index])
	case byProgram:
		f = b.writeTask(p, &b.tasks.list[p.index])
	case byPolicy:
		f = b.writeCheck()
	}
	b.written++
	return f
}

func (b *batch) writeResult(p *pending, op *decide.Command) (f protocol.Failure) {
	c := &b.call
	if op.Err != nil {
		f = b.conn.failureOf(op.Err)
	} else {
		c.out = &b.out
		c.Command = op
		c.interval = p.interval
		c.denied = false
		f = p.reply(c)
	}
	b.report(p, op.Key, op.Source, outcomeOf(f != "", c.denied))
	return f
}

func (b *batch) writeTask(p *pending, t *task) protocol.Failure {
	for !t.done {
		b.runRound(b.written)
		b.hold(b.tasks.unwritten + len(b.out.Buf))
	}
	var key limiter.Subject
	if len(t.keys) > 0 {
		key = t.keys[0]
	}
	b.report(p, key, t.decidedBy, outcomeOf(t.failure != "" || t.reply[0] == '-', t.denied))
	if t.sha != "" && t.failure == "" && t.reply[0] == '-' {
		b.conn.noteScriptError(t)
	}
	b.tasks.unwritten -= len(t.reply)
	b.out.Buf = append(b.out.Buf, t.reply...)
	t.reply = nil
	return t.failure
}

const errTableFull protocol.Failure = "OOM no room for a new counter; raise the node's limit on keys, or add nodes"

// failureOf returns the reply to a command that the node could not run, and notes a refusal.
func (c *conn) failureOf(err error) protocol.Failure {
	if errors.Is(err, limiter.ErrFull) {
		c.noteRefusedWrite(errTableFull)
		return errTableFull
	}
	if errors.Is(err, policy.ErrOverloaded) {
		c.overloaded = true
		return errOverloaded
	}
	if errors.Is(err, decide.ErrLate) {
		c.overloaded = true
		return protocol.Failure("ERR " + decide.ErrLate.Error())
	}
	return "ERR the node is shutting down; retry on another node"
}

func outcomeOf(failed, denied bool) decide.Outcome {
	switch {
	case failed:
		return decide.Failed
	case denied:
		return decide.Denied
	}
	return decide.Allowed
}

// The labels of commands that are reported as decisions.
const (
	counterLabel  = policy.LabelRedisCounter
	throttleLabel = policy.LabelRedisThrottle
	scriptLabel   = policy.LabelRedisScript
)

// report notes who has answered a command. It adds one with a label to the decision metrics, the
// dashboard and the top keys.
func (b *batch) report(p *pending, key limiter.Subject, source limiter.Source, outcome decide.Outcome) {
	if w := &b.conn.watched; len(w.keys) > 0 && key.Lo == w.tag {
		w.noteSource(source)
	}
	if p.command.label == "" {
		return
	}
	b.reported++
	b.engine.ReportOutcome(outcome, decide.Decision{
		Label: p.command.label, Limit: p.command.name, Outcome: outcome, Source: source,
		Fingerprint: key, Key: p.key[:min(len(p.key), policy.MaxKeyBytes)],
	})
}

// tally is a run of commands with one name that [Hooks.Commands] has not been told of.
type tally struct{ name, n, failed int }

func (b *batch) count(cmd *command, failed bool) {
	if cmd.index != b.tally.name {
		b.flushTally()
		b.tally.name = cmd.index
	}
	b.tally.n++
	if failed {
		b.tally.failed++
	}
}

func (b *batch) flushTally() {
	if hook := b.conn.server.options.Hooks.Commands; hook != nil && b.tally.n > 0 {
		hook(b.tally.name, b.tally.n, b.tally.failed)
	}
	b.tally = tally{}
}
