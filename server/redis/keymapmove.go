package redis

import (
	"context"

	"github.com/murmurate/murmurate/internal/node/decide"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/limiter/keyspace"
)

// move moves a counter, if it exists, with its expiry. If both subjects have a counter, as after a
// network split, the higher value wins.
//
// Any number of callers may move a counter at once. Each returns only when the original is gone,
// so the one that deletes it has seen the copy before any command has changed that.
func (m *keyMap) move(ctx context.Context, from, to limiter.Subject) {
	original, err := m.count(ctx, from, keyspace.CounterOp{Kind: keyspace.OpGet})
	if err != nil || !original.Existed {
		return
	}
	var expiry keyspace.Expiry
	if original.TTL != keyspace.NoExpiry {
		expiry = keyspace.Expiry{When: keyspace.ExpireAfter, Millis: original.TTL}
	}
	copied, err := m.count(ctx, to, keyspace.CounterOp{Kind: keyspace.OpSet, Flags: keyspace.IfMissing, Value: original.Value, Expiry: expiry})
	if err != nil {
		return // the next use of the key tries again
	}
	deleted, err := m.count(ctx, from, keyspace.CounterOp{Kind: keyspace.OpDelete})
	if err == nil && deleted.Existed && deleted.Before > copied.Value {
		// An error means that the command for which the counter is moved fails too.
		_, _ = m.count(ctx, to, keyspace.CounterOp{Kind: keyspace.OpAdd, Value: deleted.Before - copied.Value, Expiry: expiry})
	}
}

func (m *keyMap) count(ctx context.Context, key limiter.Subject, op keyspace.CounterOp) (keyspace.CounterResult, error) {
	op.MaxLife = m.maxLife()
	commands := []decide.Command{{Key: key, CounterOp: op}}
	m.engine.Count(ctx, limiter.OriginRedis, new(decide.Pass), commands)
	return commands[0].Result, commands[0].Err
}
