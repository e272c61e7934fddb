package transport

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"sync"
	"time"
)

// A sampledLog writes each distinct line once per sampleEvery, and at most sampleTexts lines in
// that time.
const (
	sampleEvery = 10 * time.Second
	sampleTexts = 32
)

// sampledLog limits log lines that remote hosts and network failures can cause at any rate.
// Unlike a logsample.Sampler it also bounds the number of distinct lines, because a remote host
// can vary their text.
type sampledLog struct {
	logger *slog.Logger
	clock  clock

	mu      sync.Mutex
	begun   time.Duration
	written map[string]bool // texts, in this period
	omitted int             // lines dropped since the last one written
}

func newSampledLog(l *slog.Logger, c clock) *sampledLog {
	if l == nil {
		l = slog.New(slog.DiscardHandler)
	}
	return &sampledLog{logger: l, clock: c, written: make(map[string]bool)}
}

// write logs message with the peer's ID and err, both optional, unless the line is sampled out.
func (s *sampledLog) write(level slog.Level, message, peer string, err error, attrs ...slog.Attr) {
	text := message + peer
	if peer != "" {
		attrs = append(attrs, slog.String("peer", peer))
	}
	if err != nil {
		text += errorKey(err)
		attrs = append(attrs, slog.Any("error", err))
	}
	omitted, ok := s.admit(text)
	if !ok {
		return
	}
	if omitted > 0 {
		attrs = append(attrs, slog.Int("lines_omitted", omitted))
	}
	s.logger.LogAttrs(context.Background(), level, message, attrs...)
}

// admit reports whether a line may be written, and how many were left out
// before it.
func (s *sampledLog) admit(text string) (omitted int, ok bool) {
	now := s.clock.now()
	s.mu.Lock()
	defer s.mu.Unlock()
	if now-s.begun >= sampleEvery {
		s.begun = now
		clear(s.written)
	}
	if s.written[text] || len(s.written) >= sampleTexts {
		s.omitted++
		return 0, false
	}
	s.written[text] = true
	omitted = s.omitted
	s.omitted = 0
	return omitted, true
}

// errorKey returns the text of err without connection addresses, whose port differs each time.
func errorKey(err error) string {
	var op *net.OpError
	if errors.As(err, &op) && op.Err != nil {
		return op.Op + op.Err.Error()
	}
	return err.Error()
}
