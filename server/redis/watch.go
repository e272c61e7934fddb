package redis

import (
	"fmt"
	"slices"

	"github.com/murmurate/murmurate/internal/base/codec"
	"github.com/murmurate/murmurate/internal/node/decide"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/limiter/keyspace"
	"github.com/murmurate/murmurate/server/redis/internal/protocol"
)

// watched is what a connection has asked WATCH for. The owner of the keys tells their versions. EXEC
// sends those back in the transaction's program, so that comparing and writing are one step.
type watched struct {
	// tag is the limiter.Subject.Lo of all keys, and keys has the Subject.Hi of each.
	tag      uint64
	keys     []uint64
	versions []uint64
	database int
	// refused is set once a WATCH has failed. Some clients ignore that error, so EXEC must fail too.
	refused bool
	// sawOwner and sawCopy say where the versions, and the replies since, have come from.
	sawOwner, sawCopy bool
}

const (
	maxWatched = 1024
	// watchedKeyBytes is the memory of a key and its version.
	watchedKeyBytes = 16

	errWatchRefused = errDiscarded + "WATCH has failed"

	// errOtherDatabase exists because keys of two databases have different owners, even with one hash tag.
	errOtherDatabase protocol.Failure = "ERR the watched keys and the transaction must be in one database; send SELECT before WATCH"

	// errChanged means that a watched key has changed. The client gets a null instead.
	errChanged protocol.Failure = "a watched key has changed"
)

var errTooManyWatched = protocol.Failure(fmt.Sprintf("ERR a connection may watch %d keys", maxWatched))

func (w *watched) active() bool { return len(w.keys) > 0 || w.refused }

// noteSource records who has answered a command on the watched tag.
func (w *watched) noteSource(source limiter.Source) {
	if source == limiter.SourceShare {
		w.sawCopy = true
	} else {
		w.sawOwner = true
	}
}

func (c *conn) unwatch() {
	c.hold(-len(c.watched.keys) * watchedKeyBytes)
	c.watched = watched{}
}

func unwatch(b *batch, _ []string) protocol.Failure {
	if !b.atomic { // in a transaction, it comes too late to lift the condition
		b.conn.unwatch()
	}
	b.early.OK()
	return ""
}

func watch(b *batch, args []string) protocol.Failure {
	if b.conn.tx.open { // as in Redis, the transaction goes on, and earlier watches still apply
		return b.conn.logged("ERR WATCH inside MULTI is not allowed")
	}
	if f := b.conn.watch(args[1:]); f != "" {
		b.conn.watched.refused = true
		return b.conn.logged(f)
	}
	b.early.OK()
	return ""
}

// watch adds keys to c.watched. A key that is already there keeps its version.
func (c *conn) watch(names []string) protocol.Failure {
	w := &c.watched
	if len(w.keys) > 0 && c.database != w.database {
		return errOtherDatabase
	}
	w.database = c.database
	var added []uint64
	for _, name := range names {
		key := c.subject(name)
		count := len(w.keys) + len(added)
		switch {
		case count > 0 && key.Lo != w.tag:
			return errCrossSlot
		case slices.Contains(w.keys, key.Hi), slices.Contains(added, key.Hi):
			continue
		case count == maxWatched:
			return errTooManyWatched
		}
		w.tag = key.Lo
		added = append(added, key.Hi)
	}

	reply, f := c.askOwner(added, keyspace.Control{Action: keyspace.Watch, Database: keyspace.DatabaseOf(c.database)})
	if f != "" {
		return f
	}
	versions := codec.Reader{Rest: reply}
	for _, key := range added {
		w.keys = append(w.keys, key)
		w.versions = append(w.versions, versions.Uint64())
	}
	if !c.hold(len(added) * watchedKeyBytes) {
		return errMemory
	}
	return ""
}

// askOwner sends a program without commands to the owner of the watched keys, and returns its reply.
func (c *conn) askOwner(keys []uint64, control keyspace.Control) ([]byte, protocol.Failure) {
	engine := c.server.options.Engine
	var pass decide.Pass
	defer pass.Release()
	engine.Expect(&pass, limiter.Subject{Lo: c.watched.tag})
	if err := engine.Admit(c.server.ctx, limiter.OriginRedis, &pass); err != nil {
		return nil, c.failureOf(err)
	}

	program := keyspace.Program{Control: control, Keys: keys, MaxLife: c.server.maxLife.Load()}
	executions := []decide.Execution{{Tag: c.watched.tag, Program: program}}
	engine.Execute(c.server.ctx, &pass, executions)
	c.watched.noteSource(executions[0].Source)
	return executions[0].Program.Reply, c.controlFailure(&executions[0])
}

// controlFailure returns the error of a program that has no commands, if it has one.
func (c *conn) controlFailure(e *decide.Execution) protocol.Failure {
	switch {
	case e.Err != nil:
		return c.failureOf(e.Err)
	case e.Program.Status == keyspace.Changed:
		return errChanged
	}
	return ""
}

// runWatched runs the commands of a transaction that have keys, unless a watched key has changed.
// They must all be tasks. After an error, none has run.
func (b *batch) runWatched() protocol.Failure {
	w := &b.conn.watched
	if w.sawOwner && w.sawCopy {
		// In a brief outage, a GET can find an empty copy while the owner's version stays the same.
		// The transaction would then overwrite the real count.
		return errChanged
	}
	first := -1
	for i := range b.pending {
		switch t := b.task(i); {
		case t == nil || len(t.keys) == 0:
		case int(b.pending[i].database) != w.database:
			return b.conn.logged(errOtherDatabase)
		case t.keys[0].Lo != w.tag:
			return b.conn.logged(errCrossSlot)
		case first < 0:
			first = i
		}
	}
	if first < 0 {
		_, f := b.conn.askOwner(w.keys, keyspace.Control{Versions: w.versions})
		return f
	}
	b.linkTasks()
	for !b.task(first).done {
		b.runRound(first)
	}
	return b.task(first).failure
}
