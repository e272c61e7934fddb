package webhook

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/murmurate/murmurate/internal/base/plaintext"
	"github.com/murmurate/murmurate/internal/base/safefile"
	"github.com/murmurate/murmurate/policy"
)

const (
	// fileName is the file of undelivered events, with one message on each line. It exists only
	// while there are any.
	fileName = "webhooks.jsonl"
	// policyFiles matches the same files of the policies' own webhooks.
	policyFiles = "webhooks-*.jsonl"
	// saveInterval is how often changes are saved, and so bounds what a crash loses.
	saveInterval = 5 * time.Second
)

// fileOf returns the name of the file for a policy's own webhook, or for the shared one if policyName
// is empty. It has a hash, because two policies may differ only in case, which file systems may ignore.
func fileOf(policyName string) string {
	if policyName == "" {
		return fileName
	}
	sum := sha256.Sum256([]byte(policyName))
	return strings.Replace(policyFiles, "*", hex.EncodeToString(sum[:8]), 1)
}

// load queues the saved events. If the file is damaged, it keeps those that it can read.
func (s *Sender) load() {
	if s.dataDir == "" {
		return
	}
	messages, err := readFile(filepath.Join(s.dataDir, s.file))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		s.log.Warn("cannot read all saved webhook events", "file", s.file, "read", len(messages), "error", err)
	}
	for _, m := range messages {
		queued := s.enqueue(m)
		s.mu.Lock()
		s.loaded[m.Data.ID] = queued
		s.mu.Unlock()
	}
}

// sentFromFile reports whether an event was saved before a restart, and has left the queue since. Its
// owner does not know that, and offers it again. A new crossing after a reset has the same ID but a later time.
func (s *Sender) sentFromFile(event *policy.ThresholdEvent) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.loaded[event.ID] && s.pending[event.ID] == nil && !event.Time.After(s.created)
}

// saveRegularly saves changes until ctx ends.
func (s *Sender) saveRegularly(ctx context.Context) {
	tick := time.NewTicker(saveInterval)
	defer tick.Stop()
	for {
		select {
		case <-tick.C:
			s.save()
		case <-ctx.Done():
			return
		}
	}
}

// saveAtExit saves the undelivered events, or logs that they are lost.
func (s *Sender) saveAtExit() {
	s.save()
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.dataDir == "" && len(s.pending) > 0 {
		s.log.Warn("undelivered webhook events are lost: set node.data_dir to keep them across a restart", "events", len(s.pending))
	}
}

// save writes the undelivered events if they have changed.
func (s *Sender) save() {
	s.mu.Lock()
	if !s.unsaved || s.dataDir == "" {
		s.mu.Unlock()
		return
	}
	pending := slices.Collect(maps.Values(s.pending))
	s.unsaved = false
	s.mu.Unlock()

	slices.SortFunc(pending, func(a, b *delivery) int { return a.message.Timestamp.Compare(b.message.Timestamp) })
	if err := writeFile(filepath.Join(s.dataDir, s.file), pending); err != nil {
		s.warn("cannot save undelivered webhook events", "events", len(pending), "error", err)
		s.mu.Lock()
		defer s.mu.Unlock()
		s.unsaved = true
	}
}

// readFile returns the messages in a file, and the first error. It skips damaged lines.
func readFile(path string) (messages []message, err error) {
	data, readErr := os.ReadFile(path)        //nolint:gosec // the operator named the directory
	text, decodeErr := plaintext.Decode(data) // an operator may have edited the file
	err = cmp.Or(readErr, decodeErr)
	for line := range bytes.Lines(text) {
		var m message
		switch invalid := json.Unmarshal(line, &m); {
		case len(bytes.TrimSpace(line)) == 0:
		case invalid != nil || m.Data.ID == "":
			err = cmp.Or(err, invalid, errors.New("an event has no ID"))
		default:
			messages = append(messages, m)
		}
	}
	return messages, err
}

// writeFile replaces a file atomically, or removes it if nothing is pending.
func writeFile(path string, pending []*delivery) error {
	if len(pending) == 0 {
		if err := os.Remove(path); !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		return nil
	}

	file, err := safefile.Create(path, path+".tmp")
	if err != nil {
		return err
	}
	defer file.Discard()

	if err := writeMessages(file, pending); err != nil {
		return err
	}
	return file.Commit()
}

func writeMessages(w io.Writer, pending []*delivery) error {
	buffer := bufio.NewWriter(w)
	encoder := json.NewEncoder(buffer)
	for _, d := range pending {
		if err := encoder.Encode(&d.message); err != nil {
			return err
		}
	}
	return buffer.Flush()
}
