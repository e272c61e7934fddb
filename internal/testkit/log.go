package testkit

import (
	"log/slog"
	"slices"
	"strings"
	"sync"
)

// Log is a buffer that a test can read while other goroutines write to it. The zero value is empty.
type Log struct {
	mu   sync.Mutex
	text strings.Builder
}

// Logger returns a logger that writes text to l, at level Info and above.
func (l *Log) Logger() *slog.Logger { return slog.New(slog.NewTextHandler(l, nil)) }

func (l *Log) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.Write(p)
}

func (l *Log) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.String()
}

// Reset empties the log.
func (l *Log) Reset() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.text.Reset()
}

// Contains reports whether text has been written.
func (l *Log) Contains(text string) bool { return strings.Contains(l.String(), text) }

// Lines returns the lines that contain all the fragments.
func (l *Log) Lines(fragments ...string) []string {
	var lines []string
	for line := range strings.Lines(l.String()) {
		missing := func(fragment string) bool { return !strings.Contains(line, fragment) }
		if !slices.ContainsFunc(fragments, missing) {
			lines = append(lines, line)
		}
	}
	return lines
}
