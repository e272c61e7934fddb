package wal

import (
	"fmt"
	"log/slog"
	"path/filepath"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/murmurate/murmurate/internal/testkit"
)

func TestOnlyTheCompactionOfASmallBaseIsSpread(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		dir := filepath.Join(t.TempDir(), "log")
		var records []Record
		for i := range 50_000 {
			records = append(records, Record{Bucket: []byte("b"), Key: fmt.Append(nil, i), Value: make([]byte, 50)})
		}
		testkit.Must(t, Create(dir, slices.Values(records[:1])))
		l, _, err := Open(dir, slog.New(slog.DiscardHandler))
		testkit.Must(t, err)
		defer l.Close()
		untilCompacted := func() time.Duration {
			began := time.Now()
			l.compactors.Wait()
			return time.Since(began)
		}

		testkit.Must(t, l.Append(slices.Values(records)))
		if took := untilCompacted(); took < time.Second || took > maxSpread {
			t.Errorf("a small base was compacted in %v, want 1s to %v", took, maxSpread)
		}

		testkit.Must(t, l.Append(slices.Values(records)))
		if took := untilCompacted(); took == 0 || took > 100*time.Millisecond {
			t.Errorf("a large base was compacted in %v, want only short pauses", took)
		}
	})
}
