package redis

import (
	"slices"

	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/server/redis/internal/protocol"
)

// task is a pending command that runs in a program.
type task struct {
	// keys have one tag. Only a script can have none.
	keys []limiter.Subject
	// sha and source are set for a script.
	sha, source string

	// next is the position in batch.pending of the next task with the same tag, or 0.
	next int
	// blocked is set until the previous task with the same tag is done.
	blocked bool
	// These say how to send the program that begins with this task, after an attempt that changed
	// nothing: with the sources of its scripts, with all the room for its reply, or without
	// other tasks.
	needsSource, needsRoom, alone bool
	// local is set if the task was in a program that its owner did not answer, and may have run.
	local bool

	// A task that is done has a reply or a failure.
	done, denied bool
	decidedBy    limiter.Source
	reply        []byte
	failure      protocol.Failure
}

// tasks are the tasks of a batch.
type tasks struct {
	list []task
	// keys and replies are the memory for the tasks' keys and short replies.
	keys    []limiter.Subject
	replies []byte
	// unwritten is the size of the replies that wait for those of earlier commands.
	unwritten int

	// used holds keys[:indexed].
	used    map[limiter.Subject]struct{}
	indexed int
	// latest is the memory of linkTasks.
	latest map[uint64]*task
}

func (ts *tasks) reset() {
	ts.list = emptied(ts.list)
	ts.keys = ts.keys[:0]
	ts.replies = ts.replies[:0]
	ts.unwritten = 0
	ts.indexed = 0
	clear(ts.used)
}

// use reports whether a task has the key.
func (ts *tasks) use(key limiter.Subject) bool {
	if ts.used == nil {
		ts.used = map[limiter.Subject]struct{}{}
	}
	for ; ts.indexed < len(ts.keys); ts.indexed++ {
		ts.used[ts.keys[ts.indexed]] = struct{}{}
	}
	_, found := ts.used[key]
	return found
}

// assign makes t the task of p. Its keys are the last n of ts.keys.
func (ts *tasks) assign(p *pending, t task, n int) {
	t.keys = ts.keys[len(ts.keys)-n:]
	p.route = byProgram
	p.index = len(ts.list)
	ts.list = append(ts.list, t)
}

// refuse answers p with an error.
func (ts *tasks) refuse(p *pending, f protocol.Failure) {
	ts.assign(p, task{done: true, failure: f}, 0)
}

// keep returns a copy of a reply.
func (ts *tasks) keep(reply []byte) []byte {
	ts.unwritten += len(reply)
	if len(ts.replies)+len(reply) > readSize {
		return slices.Clone(reply)
	}
	ts.replies = append(ts.replies, reply...)
	return ts.replies[len(ts.replies)-len(reply):]
}

const (
	adviceOneOwner = "give the keys the same {hash tag}, or list their database in redis.single_owner_databases"

	errCrossSlot protocol.Failure = "CROSSSLOT Keys in request don't hash to the same slot; " + adviceOneOwner
)

// addTask makes the current command a task.
func (b *batch) addTask(keys []string, t task) protocol.Failure {
	c := b.conn
	subjects := b.tasks.keys
	for _, key := range keys {
		subject := c.subject(key)
		subjects = append(subjects, subject)
		if subject.Lo != subjects[len(b.tasks.keys)].Lo {
			return c.logged(errCrossSlot)
		}
	}
	p := b.later(byProgram)
	if len(keys) > 0 {
		p.key = keys[0]
	}
	b.tasks.keys = subjects
	b.tasks.assign(p, t, len(keys))
	return ""
}

// reroute makes a task of each operation that its owner could not apply, or of all operations.
func (b *batch) reroute(all bool) {
	for i := range b.pending {
		p := &b.pending[i]
		if p.route != byCounter {
			continue
		}
		op := &b.ops[p.index]
		if all || (op.Result.NeedsProgram && op.Err == nil) {
			b.tasks.keys = append(b.tasks.keys, op.Key)
			b.tasks.assign(p, task{}, 1)
		}
	}
}

// linkTasks puts the tasks of each tag in a queue.
func (b *batch) linkTasks() {
	ts := &b.tasks
	if len(ts.list) < 2 {
		return
	}
	if ts.latest == nil {
		ts.latest = map[uint64]*task{}
	}
	for i := range b.pending {
		if t := b.task(i); t != nil && len(t.keys) > 0 {
			if previous := ts.latest[t.keys[0].Lo]; previous != nil {
				previous.next = i
				t.blocked = true
			}
			ts.latest[t.keys[0].Lo] = t
		}
	}
	clear(ts.latest)
}

// task returns the task of b.pending[i], or nil.
func (b *batch) task(i int) *task {
	if p := &b.pending[i]; p.route == byProgram {
		return &b.tasks.list[p.index]
	}
	return nil
}

// complete marks t as done, and returns the next task with its tag, or nil.
func (b *batch) complete(t *task) *task {
	t.done = true
	if t.next == 0 {
		return nil
	}
	next := b.task(t.next)
	next.blocked = false
	return next
}
