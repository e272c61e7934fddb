package redis

import (
	"context"
	"strconv"
	"strings"

	"github.com/murmurate/murmurate/internal/node/decide"
	"github.com/murmurate/murmurate/limiter"
)

// This file maps Redis keys to subjects, and thereby to owners.
//
// The high half of a subject comes from the whole key. The low half chooses the owner, and comes
// from the key's hash tag, as in Redis Cluster. Release 0.2 took both halves from the whole key;
// decide.KeyLayout says when its counters are moved.

// Databases is how many databases SELECT chooses from.
const Databases = 16

// keyMapOptions configure a [keyMap].
type keyMapOptions struct {
	Engine *decide.Engine
	// OneOwner lists the databases in which all keys have the same owner.
	OneOwner []int
	// MaxLife returns keyspace.CounterOp.MaxLife for a counter that is moved. Required.
	MaxLife func() int64
}

// keyMap maps the keys of one listener. It is safe for concurrent use.
type keyMap struct {
	engine     *decide.Engine
	layout     *decide.KeyLayout
	maxLife    func() int64
	oneOwner   uint16 // a bit for each database
	namespaces [Databases]decide.Namespace
}

// newKeyMap returns a Map.
func newKeyMap(o keyMapOptions) *keyMap {
	m := &keyMap{engine: o.Engine, layout: o.Engine.KeyLayout(), maxLife: o.MaxLife}
	for i := range m.namespaces {
		m.namespaces[i] = decide.NamespaceOf("redis/" + strconv.Itoa(i))
	}
	for _, database := range o.OneOwner {
		m.oneOwner |= 1 << database
	}
	m.layout.SetSingleOwner(m.oneOwner)
	return m
}

// Subject returns the subject of a key that is about to be used. After an upgrade from release
// 0.2, it first moves the key's counter there, which waits for other nodes.
func (m *keyMap) Subject(ctx context.Context, database int, key string) limiter.Subject {
	whole := m.engine.Key(m.namespaces[database], key)
	tag := m.tag(database, key)
	if len(tag) == len(key) {
		return whole
	}
	tagged := limiter.Subject{Hi: whole.Hi, Lo: m.engine.Key(m.namespaces[database], tag).Lo}
	if m.layout.Moving() {
		m.move(ctx, whole, tagged)
	}
	return tagged
}

// tag returns the part of key that chooses its owner: the text between the first { and the next },
// or the whole key if there is no such text.
func (m *keyMap) tag(database int, key string) string {
	if m.oneOwner&(1<<database) != 0 {
		return ""
	}
	if start := strings.IndexByte(key, '{') + 1; start > 0 {
		if n := strings.IndexByte(key[start:], '}'); n > 0 {
			return key[start : start+n]
		}
	}
	return key
}
