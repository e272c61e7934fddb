package redis

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/murmurate/murmurate/internal/node/decide"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/limiter/keyspace"
	"github.com/murmurate/murmurate/server/redis/internal/protocol"
)

const (
	errBusy protocol.Failure = "BUSY the key's owner is occupied with slow scripts or large values, and has changed nothing; " +
		"retry, or make them smaller"
	errNoRunner protocol.Failure = "ERR the key's owner is an embedded node that cannot run Redis commands; " +
		"import github.com/murmurate/murmurate/server/redis in its program, or give it the client role"
	errNotUnderstood protocol.Failure = "ERR the key's owner cannot run this command; run the same release on all nodes"
	errReplyMemory   protocol.Failure = "OOM no memory for the reply; read fewer large values in one command or transaction, or retry"
)

var errTooLarge = protocol.Failure(fmt.Sprintf(
	"ERR too large to run atomically: the limits are %d keys, %d KiB of commands, %d KiB of replies and %d MiB of new data; "+
		"split it, or use a pipeline without MULTI",
	keyspace.MaxKeys, keyspace.MaxBodyBytes>>10, keyspace.MaxReplyBytes>>10, maxGrowth>>20))

// round is the programs that a batch sends together.
type round struct {
	// ready has the position in batch.pending of each task that can begin a program.
	ready      []int
	executions []decide.Execution
	// firsts has the position of the first task of each execution.
	firsts []int
	// members has the positions of the tasks of the program that is being built.
	members []int
}

// runRound runs a program for each tag among the unanswered commands from b.pending[from] on.
// That one must be a task.
//
// The size of a reply is unknown until its command has run. So the programs share a small amount
// of room, and one that needs more changes nothing. It runs again when it is the first in line.
func (b *batch) runRound(from int) {
	c := b.conn
	r := &b.round
	r.ready = append(r.ready[:0], from)
	if first := b.task(from); first.needsRoom {
		b.starved = b.starved || b.held > trusted.unread || !c.transfer.Take(c.ctx, keyspace.MaxReplyBytes)
		if b.starved {
			b.fail(first, errReplyMemory)
			return
		}
		b.runPrograms(keyspace.MaxReplyBytes)
		c.transfer.Grow(-keyspace.MaxReplyBytes)
		return
	}
	for i := from + 1; i < min(len(b.pending), from+roundTasks); i++ {
		if t := b.task(i); t != nil && !t.done && !t.blocked && !t.needsRoom {
			r.ready = append(r.ready, i)
		}
	}
	spare := max(roundBytes-b.tasks.unwritten, 0)
	if b.starved || b.held > trusted.unread {
		spare = 0
	}
	b.runPrograms(spare / len(r.ready))
}

// runPrograms runs the tasks that are ready. Each program gets spare bytes of extra room.
func (b *batch) runPrograms(spare int) {
	s := b.conn.server
	r := &b.round
	size := 0
	began := b.engine.Stopwatch()
	r.executions = slices.Grow(r.executions[:0], len(r.ready))
	r.firsts = r.firsts[:0]
	for _, i := range r.ready {
		n := len(r.executions)
		first := b.task(i)
		e := &r.executions[:n+1][n]
		e.Err = nil
		e.Source = limiter.SourceOwner
		switch {
		case b.conn.ctx.Err() != nil: // slow scripts must not delay Close
			b.fail(first, b.conn.failureOf(b.conn.ctx.Err()))
		case !b.build(&e.Program, i, spare):
			b.fail(first, errTooLarge)
		case len(first.keys) == 0:
			b.pass.Release() // the script may wait for its turn
			s.runHere(&e.Program)
			b.receive(first, e)
		case first.local:
			e.Tag = first.keys[0].Lo
			b.engine.ExecuteOnCopy(e)
			b.receive(first, e)
		default:
			e.Tag = first.keys[0].Lo
			r.executions = r.executions[:n+1]
			r.firsts = append(r.firsts, i)
		}
		size += len(e.Program.Body)
		if size > roundBytes {
			break
		}
	}
	b.engine.Execute(s.ctx, &b.pass, r.executions)
	b.pass.Release()
	for i, first := range r.firsts {
		if r.executions[i].Source == limiter.SourceShare {
			b.keepLocal(first)
		}
		b.receive(b.task(first), &r.executions[i])
	}
	for i := range r.ready {
		if p := &r.executions[:i+1][i].Program; cap(p.Body)+cap(p.Reply) > readSize {
			*p = keyspace.Program{}
		}
	}
	b.took += b.engine.Stopwatch() - began
}

// keepLocal keeps the tasks of an unanswered program from being sent again. Its owner may have run
// more of them than this node has on its copy.
func (b *batch) keepLocal(first int) {
	for _, i := range b.members(first) {
		b.task(i).local = true
	}
}

// runHere runs a program that has no keys, and so no owner.
func (s *Server) runHere(p *keyspace.Program) {
	p.Now = time.Now().UnixNano()
	p.Values = p.Values[:0]
	p.Status = keyspace.Done
	if r := s.runner(); !r.Run(p, 0) && !r.Run(p, decide.MinCountWait) {
		p.Status = keyspace.Busy
	}
}

// build makes p the program that begins with b.pending[first]. It reports false if that is too large.
func (b *batch) build(p *keyspace.Program, first, spare int) bool {
	members := b.members(first)
	p.Keys = p.Keys[:0]
	p.Reply = p.Reply[:0]
	p.MaxLife = b.conn.server.maxLife.Load()
	p.Control = keyspace.Control{Database: keyspace.DatabaseOf(int(b.pending[first].database))}
	if b.atomic && len(b.task(first).keys) > 0 {
		p.Keys = append(p.Keys, b.conn.watched.keys...)
		p.Versions = b.conn.watched.versions
	}
	p.Body = appendNumber(appendFlag(p.Body[:0], b.atomic), min(spare+len(members)*replyBytes, keyspace.MaxReplyBytes))
	if b.task(first).needsSource {
		p.Body = b.appendSources(p.Body, members)
	} else {
		p.Body = appendNumber(p.Body, 0)
	}
	for _, i := range members {
		b.appendCommand(p, i)
		if len(p.Body) > keyspace.MaxBodyBytes || len(p.Keys) > keyspace.MaxKeys {
			return false
		}
	}
	return true
}

// members returns the tasks of the program that begins with b.pending[first]. In a transaction,
// those are all with its tag. Otherwise they are few enough for a quick run.
func (b *batch) members(first int) []int {
	r := &b.round
	t := b.task(first)
	r.members = append(r.members[:0], first)
	size := len(b.pending[first].text)
	alone := t.alone || t.needsRoom || t.needsSource
	for ; t.next != 0; t = b.task(t.next) {
		size += len(b.pending[t.next].text)
		if !b.atomic && (alone || t.local != b.task(t.next).local || len(r.members) == programTasks || size > programBytes) {
			break
		}
		r.members = append(r.members, t.next)
	}
	return r.members
}

// appendSources appends each script of the given tasks once. It stops when the body is too large.
func (b *batch) appendSources(body []byte, members []int) []byte {
	var sources []byte
	seen := map[string]bool{}
	for _, i := range members {
		if t := b.task(i); t.sha != "" && !seen[t.sha] && len(sources) <= keyspace.MaxBodyBytes {
			seen[t.sha] = true
			sources = appendText(appendText(sources, t.sha), t.source)
		}
	}
	return append(appendNumber(body, len(seen)), sources...)
}

// appendCommand adds b.pending[i] to a program. The owner needs the names of keys only for scripts.
func (b *batch) appendCommand(program *keyspace.Program, i int) {
	p := &b.pending[i]
	t := b.task(i)
	if p.command.join == nil {
		b.args, _, _ = parse(p.text, b.args[:0], &trusted)
	} else {
		b.args = append(b.args[:0], "", "", p.text)[:1+p.command.keyStep()]
	}
	b.args[0] = p.command.name
	if t.sha != "" {
		b.args[1] = t.sha
	} else {
		clear(b.args[1:][:len(t.keys)])
	}
	body := appendNumber(appendFlag(program.Body, p.resp3), len(b.args))
	for _, arg := range b.args {
		body = appendText(body, arg)
	}
	body = appendNumber(body, len(t.keys))
	for _, key := range t.keys {
		slot := slices.Index(program.Keys, key.Hi)
		if slot < 0 {
			slot = len(program.Keys)
			program.Keys = append(program.Keys, key.Hi)
		}
		body = appendNumber(body, slot)
	}
	program.Body = body
}

// receive takes the outcome of the program that began with first. It either completes that task,
// or changes how it is sent, which can happen once for each reason.
func (b *batch) receive(first *task, e *decide.Execution) {
	switch c := b.conn; {
	case errors.Is(e.Err, limiter.ErrFull) && !b.atomic && !first.alone && first.next != 0:
		first.alone = true // a later command may be the one without room
	case e.Err != nil:
		b.fail(first, c.failureOf(e.Err))
	case e.Program.Status == keyspace.Changed:
		b.fail(first, errChanged)
	case e.Program.Status == keyspace.Busy:
		b.fail(first, c.logged(errBusy))
	case e.Program.Status == keyspace.NoRunner:
		b.fail(first, c.logged(errNoRunner))
	default:
		if f := b.readRecords(first, e); f != "" {
			b.fail(first, c.logged(f))
		}
	}
}

// readRecords returns an error if sending first again would be of no use.
func (b *batch) readRecords(first *task, e *decide.Execution) protocol.Failure {
	latest := first
	next := first
	for kind, content, rest, ok := cutRecord(e.Program.Reply); ok; kind, content, rest, ok = cutRecord(rest) {
		switch {
		case kind >= recordUnsupported:
			b.conn.notice(latest, kind, string(content))
		case next == nil:
		case kind == recordNeedsSource && !next.needsSource:
			next.needsSource = true
			return ""
		case kind == recordNeedsRoom && !next.needsRoom:
			next.needsRoom = true
			return ""
		case kind == recordNeedsRoom:
			return errTooLarge
		case len(content) > 0:
			next.reply = b.tasks.keep(content)
			next.denied = kind == recordDenial
			next.decidedBy = e.Source
			latest = next
			next = b.complete(next)
		}
	}
	if !first.done {
		return errNotUnderstood
	}
	return ""
}

// fail completes t with an error, and in a transaction all tasks with its tag.
func (b *batch) fail(t *task, f protocol.Failure) {
	for more := true; more; more = b.atomic && t != nil {
		t.failure = f
		t = b.complete(t)
	}
}
