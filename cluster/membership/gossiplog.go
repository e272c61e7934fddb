package membership

import (
	"context"
	"log"
	"log/slog"
	"slices"
	"strings"
	"sync/atomic"
)

// newGossipLogger returns a logger for memberlist that writes to the given one. It converts
// level prefixes to levels, explains known messages, and throttles repeated warnings. sealed may be nil.
func newGossipLogger(to *slog.Logger, sealed *atomic.Bool) *log.Logger {
	return log.New(&gossipLog{to: to.With("component", "gossip"), seen: newThrottle(), sealed: sealed}, "", 0)
}

// gossipLog is the io.Writer behind memberlist's logger. It gets one line
// for each Write.
type gossipLog struct {
	to   *slog.Logger
	seen *throttle
	// sealed is set by Membership.Seal. It may be nil.
	sealed *atomic.Bool
}

// gossipLevels maps memberlist's prefixes to levels. Its errors are only warnings here,
// because gossip recovers by itself and anyone can send it invalid data.
var gossipLevels = map[string]slog.Level{
	"[DEBUG]": slog.LevelDebug,
	"[INFO]":  slog.LevelDebug,
	"[WARN]":  slog.LevelDebug,
	"[ERR]":   slog.LevelWarn,
	"[ERROR]": slog.LevelWarn,
}

// gossipExplanations replaces memberlist's messages about foreign nodes with their likely
// cause.
var gossipExplanations = []struct{ fragment, explanation string }{
	{"unacceptable label", "refused gossip from a node with another cluster.label, or from something that is no node"},
	{"could decrypt the message", "refused gossip from a node with another cluster.secret"},
	{"is encrypted and encryption is not configured", "refused gossip from a node that has a cluster.secret, which this node has not"},
	{"remote state is not encrypted", "refused gossip from a node without cluster.secret, which this node has"},
	{"decrypt packet failed", "refused gossip from a node with another cluster.secret or none, or from something that is no node"},
	{"failed push/pull merge", "refused to merge with another cluster"},
	{"failed to receive", unreadable},
	{"failed to decode", unreadable},
	{"failed to decompress", unreadable},
	{"failed to read remote state", unreadable},
}

// routineFragments identify the lines that need no warning: a refusal that is already logged,
// an empty stream, a stream for a dead node or a probe of one, and a send during shutdown.
var routineFragments = []string{
	refusalPrefix, errEmptyStream.Error(), errOtherRecipient.Error(),
	"Failed fallback TCP ping", "use of closed network connection",
}

const unreadable = "refused gossip that could not be read"

const refusedBySeal = "refused gossip, because this node has tokens but no cluster.secret, and so lets no node join: give all nodes the same secret"

// Write logs one line from memberlist.
func (g *gossipLog) Write(line []byte) (int, error) {
	level, text := splitGossipLine(strings.TrimSpace(string(line)))
	if slices.ContainsFunc(routineFragments, func(fragment string) bool { return strings.Contains(text, fragment) }) {
		level = slog.LevelDebug
	}
	if !g.to.Enabled(context.Background(), level) {
		return len(line), nil
	}
	message := text
	key := constantPrefix(text)
	for _, p := range gossipExplanations {
		if strings.Contains(strings.ToLower(text), p.fragment) {
			message = p.explanation
			if g.sealed != nil && g.sealed.Load() && strings.Contains(message, "cluster.secret") {
				message = refusedBySeal // to memberlist, the key of the seal is a secret like any other
			}
			key = message + senderHost(text)
			break
		}
	}
	if level == slog.LevelDebug || g.seen.allow(key) {
		g.to.Log(context.Background(), level, message, "line", text)
	}
	return len(line), nil
}

func splitGossipLine(line string) (slog.Level, string) {
	prefix, text, found := strings.Cut(line, " ")
	level, known := gossipLevels[prefix]
	if !found || !known {
		return slog.LevelWarn, line
	}
	return level, strings.TrimPrefix(text, "memberlist: ")
}

// constantPrefix returns text up to its first digit or quote, which is the same for all lines
// of one kind.
func constantPrefix(text string) string {
	if i := strings.IndexAny(text, `0123456789"'`); i > 0 {
		return text[:i]
	}
	return text
}

// senderHost returns the host after "from=" in a line. It drops the port, which differs in
// every line.
func senderHost(text string) string {
	_, addr, _ := strings.Cut(text, "from=")
	return seedHost(addr)
}
