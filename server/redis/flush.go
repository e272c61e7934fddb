package redis

import (
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/murmurate/murmurate/internal/node/decide"
	"github.com/murmurate/murmurate/internal/timing"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/limiter/keyspace"
	"github.com/murmurate/murmurate/ring"
	"github.com/murmurate/murmurate/server/redis/internal/protocol"
)

const (
	// flushRound is how many partitions are flushed together. Their owners scan them within one deadline.
	flushRound = 64

	errPartlyFlushed protocol.Failure = "ERR some keys were not deleted, because their owner is unreachable; retry"
)

// partitionTags returns a limiter.Subject.Lo in each partition.
var partitionTags = sync.OnceValue(func() []uint64 {
	var tags []uint64
	var found [ring.Partitions]bool
	for tag := uint64(0); len(tags) < ring.Partitions; tag++ {
		if p := ring.Partition(limiter.Subject{Lo: tag}.Point()); !found[p] {
			found[p] = true
			tags = append(tags, tag)
		}
	}
	return tags
})

func flushdb(b *batch, args []string) protocol.Failure {
	return b.flush(args[1:], keyspace.DatabaseOf(b.conn.database), "command", "FLUSHDB", "database", b.conn.database)
}

func flushall(b *batch, args []string) protocol.Failure {
	return b.flush(args[1:], keyspace.NoDatabase, "command", "FLUSHALL")
}

// flush sends a program to each partition, rather than a message to each node. Like a DEL, it then
// follows handoffs and failovers, and reaches the replicas in order with other writes.
// attrs describe the command in the audit log.
func (b *batch) flush(options []string, database keyspace.Database, attrs ...any) protocol.Failure {
	if !validFlushOptions(options) {
		return protocol.ErrSyntax
	}
	program := keyspace.Program{Control: keyspace.Control{Action: keyspace.Flush, Database: database}}
	executions := make([]decide.Execution, 0, flushRound)
	for tags := range slices.Chunk(partitionTags(), flushRound) {
		executions = executions[:0]
		for _, tag := range tags {
			executions = append(executions, decide.Execution{Tag: tag, Program: program})
		}
		if f := b.flushPartitions(executions); f != "" {
			b.conn.audit(slog.LevelWarn, "Redis flush not confirmed", append(attrs, "error", string(f))...)
			return b.conn.logged(f)
		}
	}
	b.conn.audit(slog.LevelInfo, "Redis keys flushed", attrs...)
	b.early.OK()
	return ""
}

// flushPartitions runs the programs of one round. The router does not send a program again if its
// connection breaks, as when the owner has just died. A flush is safe to repeat, and then finds the standby.
func (b *batch) flushPartitions(executions []decide.Execution) protocol.Failure {
	const attempts = 2
	giveUp := time.Now().Add(timing.Deadline / 2) // a silent owner has been waited for already
	for attempt := 0; attempt < attempts && time.Now().Before(giveUp); attempt++ {
		b.engine.Execute(b.conn.server.ctx, new(decide.Pass), executions) // a remedy for a flood does not queue
		for i := range executions {
			if f := b.conn.controlFailure(&executions[i]); f != "" {
				return f
			}
		}
		executions = slices.DeleteFunc(executions, func(e decide.Execution) bool { return e.Source != limiter.SourceShare })
		if len(executions) == 0 {
			return ""
		}
	}
	return errPartlyFlushed
}

func validFlushOptions(options []string) bool {
	if len(options) == 1 {
		return protocol.Is(options[0], "sync") || protocol.Is(options[0], "async")
	}
	return len(options) == 0
}
