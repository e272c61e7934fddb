package redis

import (
	"context"
	"encoding/binary"
	"errors"
	"slices"
	"time"

	"github.com/murmurate/murmurate/internal/base/codec"
	"github.com/murmurate/murmurate/internal/node/peercall"
	"github.com/murmurate/murmurate/server/redis/internal/protocol"
	"github.com/murmurate/murmurate/server/redis/lua"
)

// The services that members offer each other. In a list, each source follows its uvarint length.
const (
	loadService  = "scripts.load"  // takes a source
	findService  = "scripts.find"  // takes a SHA, and returns a list with its source, or an empty one
	copyService  = "scripts.copy"  // takes the SHAs that the caller has, and returns a list of other sources
	flushService = "scripts.flush" // takes nothing
)

const (
	shaBytes = 40
	// sendWithin bounds the wait for members to confirm a load or a flush. A slow one still applies it.
	sendWithin = 100 * time.Millisecond
	// copyWithin bounds the copy from one member, for which no client waits.
	copyWithin = 2 * time.Second
	// The pause between attempts to copy doubles from firstPause until it exceeds lastPause.
	firstPause, lastPause = 10 * time.Millisecond, time.Minute
)

// Serve shares the scripts with the other members, and copies theirs in the background.
// calls must have been started.
func (c *scriptCache) Serve(calls *peercall.Exchange) {
	c.calls.Store(calls)
	calls.Handle(loadService, func(_ context.Context, _ string, source []byte) ([]byte, error) {
		c.keep(source)
		return nil, nil
	})
	calls.HandleInline(flushService, func(context.Context, string, []byte) ([]byte, error) {
		c.clear()
		return nil, nil
	})
	calls.HandleInline(findService, c.serveFind)
	calls.Handle(copyService, c.serveCopy)
	calls.Go(func(ctx context.Context) { c.copyFromOwners(ctx, calls) })
}

// Load is [scriptCache.Add] for SCRIPT LOAD. The first time, it also sends the script to all members.
func (c *scriptCache) Load(ctx context.Context, source string) (*lua.Script, protocol.Failure) {
	e, f := c.add(source)
	s := e.use(inUse)
	if s != nil && !e.shared.Swap(true) {
		c.send(ctx, loadService, []byte(source))
	}
	return s, f
}

// Flush drops the scripts of all members that can be reached.
func (c *scriptCache) Flush(ctx context.Context) {
	c.clear()
	c.send(ctx, flushService, nil)
}

func (c *scriptCache) send(ctx context.Context, service string, request []byte) {
	if calls := c.calls.Load(); calls != nil {
		calls.CallAll(ctx, service, request, sendWithin)
	}
}

// copyFromOwners copies the scripts of each other owner once. It retries, because a node that
// starts may not know or reach them yet.
func (c *scriptCache) copyFromOwners(ctx context.Context, calls *peercall.Exchange) {
	copied := make(map[string]bool)
	for pause := firstPause; pause <= lastPause; pause *= 2 {
		owners := calls.Owners()
		done := len(owners) > 0
		for _, owner := range owners {
			copied[owner] = copied[owner] || c.copyFrom(ctx, calls, owner)
			done = done && copied[owner]
		}
		if done {
			return
		}
		select {
		case <-time.After(pause):
		case <-ctx.Done():
			return
		}
	}
}

// copyFrom reports whether the owner has answered.
func (c *scriptCache) copyFrom(ctx context.Context, calls *peercall.Exchange, owner string) bool {
	var known []byte
	for _, s := range c.worthCopying() {
		known = append(known, s.SHA()...)
	}
	list, err := calls.Call(ctx, owner, copyService, known, copyWithin)
	c.keepList(list)
	return err == nil || errors.Is(err, peercall.ErrNoService)
}

func (c *scriptCache) serveCopy(_ context.Context, _ string, request []byte) (list []byte, _ error) {
	known := make(map[string]bool)
	for sha := range slices.Chunk(request, shaBytes) {
		known[string(sha)] = true
	}
	for _, s := range c.worthCopying() {
		if !known[s.SHA()] {
			list = appendSource(list, s)
		}
	}
	return list, nil
}

func appendSource(list []byte, s *lua.Script) []byte {
	return append(binary.AppendUvarint(list, uint64(len(s.Source()))), s.Source()...)
}

func (c *scriptCache) keepList(list []byte) {
	for r := (codec.Reader{Rest: list}); len(r.Rest) > 0; {
		if source := r.Bytes(len(list)); !r.Bad {
			c.keep(source)
		}
	}
}

// keep adds a script from another member, unless this release cannot compile it.
func (c *scriptCache) keep(source []byte) {
	e, _ := c.add(string(source))
	e.use(inUse)
}
