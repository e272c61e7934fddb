package redis

import (
	"sync"
	"time"

	"github.com/murmurate/murmurate/internal/node/decide"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/limiter/keyspace"
	"github.com/murmurate/murmurate/server/redis/internal/protocol"
)

// batch is the commands of one connection that are counted and answered together. Connections
// share batches through a pool, so that an idle one holds only its input buffer.
type batch struct {
	conn   *conn
	engine *decide.Engine
	args   []string

	// command is being translated from text. It writes its reply to early if that is known at
	// once. Otherwise it becomes pending, with an element of ops, tasks or checks.
	command *command
	text    string
	call    call
	early   protocol.Writer
	pending []pending
	ops     []decide.Command
	tasks   tasks
	checks  checks

	// atomic is set while the pending commands are those of a transaction.
	atomic bool
	round  round
	// pass is what the batch holds of the node's queue; see admit.
	pass decide.Pass
	// held is the memory that is counted for the replies of programs. starved is set once the
	// budget has refused more.
	held    int
	starved bool

	// out is the replies in order, up to pending[written] and early.Buf[copied].
	out             protocol.Writer
	written, copied int
	// took is how long the owners took, and reported is how many decisions came of that.
	took     time.Duration
	reported int
	tally    tally
}

// pending is a command that waits for an owner. A command with a join has one for each key.
type pending struct {
	command *command
	key     string
	// text is the command as it was sent, or with a join the last argument for this key.
	text string
	// index is the position in the batch's ops or tasks.
	index int
	// reply and interval are those of the command's call.
	reply    replyFunc
	interval int64
	// earlyEnd is the length of the batch's early before this command.
	earlyEnd int
	route    route
	resp3    bool
	database uint8
	// continued is set if the next pending belongs to the same command.
	continued bool
}

// route says how a pending command gets its answer.
type route uint8

const (
	byCounter route = iota
	byProgram
	byPolicy
)

var batches = sync.Pool{New: func() any { return new(batch) }}

// newBatch returns the connection's suspended batch, or else an empty one.
func newBatch(c *conn) *batch {
	if b := c.suspended; b != nil {
		c.suspended = nil
		return b
	}
	b := batches.Get().(*batch)
	b.conn = c
	b.engine = c.server.options.Engine
	b.early.RESP3 = c.resp3
	return b
}

func (b *batch) release() {
	if max(cap(b.ops), cap(b.pending), cap(b.tasks.keys)) <= 4*batchOps && cap(b.out.Buf) <= 4*batchBytes {
		b.conn = nil
		b.engine = nil
		b.out.Buf = b.out.Buf[:0]
		batches.Put(b)
	}
}

func (b *batch) full() bool {
	return len(b.pending) >= batchOps || len(b.early.Buf)+len(b.out.Buf) >= batchBytes
}

// suspend moves the unanswered commands to the connection's next batch. b keeps its replies.
func (b *batch) suspend() {
	b.pass.Release()
	rest := newBatch(b.conn)
	*rest, *b = *b, *rest
	rest.out, b.out = b.out, rest.out
	b.conn.suspended = rest
}

// translate answers a command, or makes it pending.
func (b *batch) translate(cmd *command, args []string, text string) {
	b.command = cmd
	b.text = text
	waiting := len(b.pending)
	var f protocol.Failure
	switch {
	case cmd.handle != nil:
		f = cmd.handle(b, args)
	case cmd.join != nil:
		f = b.addEach(args)
	default:
		f = b.add(args)
	}
	if len(b.pending) == waiting {
		b.answered(cmd, f)
	}
}

// answered counts a command that waits for nothing, and writes its error if it has one.
func (b *batch) answered(cmd *command, f protocol.Failure) {
	if f != "" {
		b.early.Fail(f)
	}
	b.count(cmd, f != "" && !isRoutine(cmd, f))
}

// add makes the current command an operation if it can be one, and otherwise a task.
func (b *batch) add(args []string) protocol.Failure {
	cmd := b.command
	c := &b.call
	keys, _ := cmd.keys(args) // only those of scripts can be invalid
	c.command = cmd
	switch {
	case len(keys) == 0:
		c.out = &b.early
		c.now = time.Now().UnixNano()
		return cmd.run(c, args)
	case cmd.flags&inProgram != 0:
		return b.addTask(keys, task{})
	}
	n := len(b.ops)
	b.ops = append(b.ops, decide.Command{})
	c.Command = &b.ops[n]
	f := cmd.run(c, args)
	if f == "" {
		c.Key = b.conn.subject(keys[0])
		c.MaxLife = b.conn.server.maxLife.Load()
		c.Database = keyspace.DatabaseOf(b.conn.database)
		if len(b.tasks.list) > 0 && b.tasks.use(c.Key) {
			f = needsValue // an operation would overtake that task
		}
	}
	if f != "" {
		b.ops = b.ops[:n]
		if f == needsValue {
			return b.addTask(keys, task{})
		}
		return f
	}
	p := b.later(byCounter)
	p.key = keys[0]
	p.index = n
	p.reply = c.reply
	p.interval = c.interval
	return ""
}

// addEach adds the current command once for each of its keys.
func (b *batch) addEach(args []string) protocol.Failure {
	width := b.command.keyStep()
	if (len(args)-1)%width != 0 {
		return protocol.ErrArity(b.command.name)
	}
	for ; len(args) > 1; args = args[width:] {
		b.text = args[width]
		if f := b.add(args[:1+width]); f != "" { // these handlers ignore args[0]
			b.tasks.refuse(b.later(byProgram), f)
		}
		b.pending[len(b.pending)-1].continued = len(args) > 1+width
	}
	return ""
}

// later makes the current command pending.
func (b *batch) later(r route) *pending {
	b.pending = append(b.pending, pending{})
	p := &b.pending[len(b.pending)-1]
	p.command = b.command
	p.text = b.text
	p.route = r
	p.earlyEnd = len(b.early.Buf)
	p.resp3 = b.early.RESP3
	p.database = uint8(b.conn.database)
	return p
}

// run runs the pending commands, and appends all outstanding replies to out. If those are too
// large, it reports false; see [batch.reply].
func (b *batch) run() (finished bool) {
	if err := b.admit(); err != nil {
		b.refusePipeline(b.conn.failureOf(err))
	}
	b.send(b.ops)
	return b.reply()
}

// send runs ops on their owners.
func (b *batch) send(ops []decide.Command) {
	if len(b.pending) == 0 {
		return
	}
	if hook := b.conn.server.options.Hooks.Request; hook != nil {
		hook()
	}
	if len(ops) > 0 {
		began := time.Since(b.conn.server.started)
		b.engine.Count(b.conn.server.ctx, limiter.OriginRedis, &b.pass, ops)
		b.conn.countedAt = time.Since(b.conn.server.started)
		b.took = b.conn.countedAt - began
	}
}

// discard forgets the commands that have not been answered into out.
func (b *batch) discard() {
	b.pass.Release()
	b.ops = b.ops[:0]
	b.pending = b.pending[:0]
	b.early.Buf = b.early.Buf[:0]
	b.checks.reset()
	if len(b.tasks.list) > 0 {
		b.tasks.reset()
		b.hold(0)
	}
	b.written = 0
	b.copied = 0
	b.took = 0
	b.reported = 0
	b.atomic = false
	b.starved = false
}

// hold sets the memory that is counted for the replies of programs.
func (b *batch) hold(size int) {
	if size <= readSize {
		size = 0
	}
	if size != b.held && !b.conn.hold(size-b.held) {
		b.starved = true
	}
	b.held = size
}

// emptied returns s without its elements, and drops their references.
func emptied[T any](s []T) []T {
	clear(s)
	return s[:0]
}
