package redis

import (
	"strings"
	"time"

	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/server/redis/internal/protocol"
)

// errOverloaded has the plain prefix ERR. Libraries take BUSY for a hung script and LOADING for a node that
// is down, and they repeat a command at once after TRYAGAIN.
const errOverloaded protocol.Failure = "ERR the node is overloaded, and has not run this command; retry later, or give the cluster more CPU"

// refusalPause is how long a connection rests after a refusal. A queue without room refuses at once, and
// a client in a loop would then keep the node busy refusing.
const refusalPause = 500 * time.Millisecond

// admit waits in the node's queue for all pending operations and tasks. Policy checks queue by themselves.
//
// b.pass then covers the operations and the first round of programs. It ends there, or before any other
// wait, so that slow scripts and slow clients cannot keep the node's other calls waiting.
func (b *batch) admit() error {
	for i := range b.ops {
		b.engine.Expect(&b.pass, b.ops[i].Key)
	}
	for i := range b.tasks.list {
		if keys := b.tasks.list[i].keys; len(keys) > 0 {
			b.engine.Expect(&b.pass, keys[0])
		}
	}
	return b.engine.Admit(b.conn.server.ctx, limiter.OriginRedis, &b.pass)
}

// refusePipeline answers the refusable commands with f, and leaves the others to run.
func (b *batch) refusePipeline(f protocol.Failure) {
	kept := b.ops[:0]
	for i := range b.pending {
		p := &b.pending[i]
		switch {
		case b.refusable(p):
			b.tasks.refuse(p, f)
		case p.route == byCounter:
			kept = append(kept, b.ops[p.index])
			p.index = len(kept) - 1
		}
	}
	b.ops = kept
}

// admitTransaction is admit for a transaction, which is refused as a whole if any of its commands is refusable.
func (b *batch) admitTransaction() protocol.Failure {
	err := b.admit()
	if err == nil {
		return ""
	}
	for i := range b.pending {
		if b.refusable(&b.pending[i]) {
			return b.conn.failureOf(err)
		}
	}
	return ""
}

// refusable reports whether p fails if its batch gives up in the queue. A command that completes or undoes
// an earlier one runs anyway: without its EXPIRE or DEL, a counter or a lock would stay.
func (b *batch) refusable(p *pending) bool {
	switch p.command.name {
	case "expire", "pexpire", "expireat", "pexpireat", "persist",
		"del", "unlink", "delex", "getdel", "hdel", "lrem", "srem", "zrem", "decr", "decrby":
		return false
	case "incrby", "hincrby":
		b.args, _, _ = parse(p.text, b.args[:0], &trusted)
		return !strings.HasPrefix(b.args[len(b.args)-1], "-")
	}
	return p.route != byPolicy
}

// rest pauses a connection that has been refused. It holds no batch meanwhile.
func (c *conn) rest() {
	c.overloaded = false
	select {
	case <-time.After(refusalPause):
	case <-c.ctx.Done():
	}
}
