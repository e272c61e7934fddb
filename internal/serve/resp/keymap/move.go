package keymap

import (
	"context"

	"github.com/murmurate/murmurate/internal/counter"
	"github.com/murmurate/murmurate/internal/node/decide"
	"github.com/murmurate/murmurate/limiter"
)

// move moves a counter, if it exists, with its expiry. If both subjects have a counter, as after a
// network split, the higher value wins.
//
// Any number of callers may move a counter at once. Each returns only when the original is gone,
// so the one that deletes it has seen the copy before any command has changed that.
func (m *Map) move(ctx context.Context, from, to limiter.Subject) {
	original, err := m.count(ctx, from, counter.Op{Kind: counter.Get})
	if err != nil || !original.Existed {
		return
	}
	var expiry counter.Expiry
	if original.TTL != counter.NoExpiry {
		expiry = counter.Expiry{When: counter.After, Millis: original.TTL}
	}
	copied, err := m.count(ctx, to, counter.Op{Kind: counter.Set, Flags: counter.IfMissing, Value: original.Value, Expiry: expiry})
	if err != nil {
		return // the next use of the key tries again
	}
	deleted, err := m.count(ctx, from, counter.Op{Kind: counter.Delete})
	if err == nil && deleted.Existed && deleted.Before > copied.Value {
		// An error means that the command for which the counter is moved fails too.
		_, _ = m.count(ctx, to, counter.Op{Kind: counter.Add, Value: deleted.Before - copied.Value, Expiry: expiry})
	}
}

func (m *Map) count(ctx context.Context, key limiter.Subject, op counter.Op) (counter.Result, error) {
	op.MaxLife = m.maxLife()
	commands := []decide.Command{{Key: key, Op: op}}
	m.engine.Count(ctx, limiter.OriginRedis, new(decide.Pass), commands)
	return commands[0].Result, commands[0].Err
}
