package redis

import (
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/murmurate/murmurate/server/redis/internal/protocol"
)

// Libraries often hide errors, and then admit or deny everything. So the node that receives a
// command logs the errors that the operator must act on.

// logged logs an error that has none of the client's text, and returns it.
func (c *conn) logged(f protocol.Failure) protocol.Failure {
	c.warnAbout(string(f), "a Redis command failed", "error", string(f), "database", c.database)
	return f
}

// notice logs a problem that t met at its owner.
func (c *conn) notice(t *task, kind record, content string) {
	switch kind {
	case recordUnsupported:
		c.noteUnsupported(content, "script", t.sha)
	case recordUndeclared:
		c.warn("a Redis script used a key that is not in KEYS", "script", t.sha)
	case recordStopped: // its reply names the limit, and has none of the client's text
		c.warn("a Redis script was stopped", "script", t.sha, "error", strings.Trim(string(t.reply), "-\r\n"))
	case recordRefused:
		c.noteRefusedWrite(protocol.Failure(content))
	default:
	}
}

// noteRefusedWrite counts and logs a write for which a value or the table had no room.
func (c *conn) noteRefusedWrite(f protocol.Failure) {
	c.server.refused.writes.Add(1)
	c.warn("a Redis command could not store its data; its rate limit may not work", "error", string(f), "database", c.database)
}

// RefusedWrites returns how many writes have failed because a value or the table was full.
func (s *Server) RefusedWrites() int64 { return s.refused.writes.Load() }

// noteScriptError logs that a script has ended with an error. It omits the error, which can quote keys.
func (c *conn) noteScriptError(t *task) {
	c.warn("a Redis script returned an error to its client", "script", t.sha)
}

// probes are commands with which clients find out, when they connect, what kind of server this is.
var probes = []string{"cluster", "sentinel", "module"}

// noteUnsupported counts and logs a command that cannot run.
func (c *conn) noteUnsupported(name string, args ...any) {
	name = c.server.refused.add(name)
	if !slices.Contains(probes, name) {
		c.warnAbout(name, "a Redis client used an unsupported command; its rate limits may not work", append(args, "command", name)...)
	}
}

// warnAbout logs at most one message for a topic in ten seconds.
func (c *conn) warnAbout(topic, message string, args ...any) {
	if skipped, due := c.server.warnings.Due(topic, time.Now()); due {
		c.server.options.Logger.Warn(message, append(args, "client", c.socket.RemoteAddr().String(), "skipped", skipped)...)
	}
}

func (c *conn) warn(message string, args ...any) { c.warnAbout(message, message, args...) }

// The bounds on the names that refusals counts besides the commands that this package knows.
// Clients choose those names, and each becomes a label of a metric.
const (
	maxOtherNames = 32
	maxNameLength = 24
)

// refusals counts unsupported commands by name, and refused writes.
type refusals struct {
	writes atomic.Int64

	mu     sync.Mutex
	counts map[string]int64
	others int
}

// add counts a command, and returns the name under which it did.
func (r *refusals) add(name string) string {
	name = strings.Clone(strings.ToLower(protocol.Clip(name)))
	r.mu.Lock()
	defer r.mu.Unlock()
	switch {
	case r.counts[name] > 0, alternatives[name] != "", byName[name] != nil:
	case r.others < maxOtherNames && looksLikeCommand(name):
		r.others++
	default:
		name = unknown.name
	}
	r.counts[name]++
	return name
}

// looksLikeCommand keeps stray keys and passwords out of logs and metrics.
func looksLikeCommand(name string) bool {
	return name != "" && len(name) <= maxNameLength && strings.Trim(name, "abcdefghijklmnopqrstuvwxyz._") == ""
}

// Unsupported returns how often clients and their scripts have used each unsupported command.
// The names are in lower case, and their number is bounded: "unknown" stands for the rest.
func (s *Server) Unsupported() map[string]int64 {
	s.refused.mu.Lock()
	defer s.refused.mu.Unlock()
	return maps.Clone(s.refused.counts)
}
