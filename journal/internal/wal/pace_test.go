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

func TestACompactionIsSpreadUntilTheNextIsDue(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		dir := filepath.Join(t.TempDir(), "log")
		var records []Record
		for i := range 50_000 {
			records = append(records, Record{Bucket: []byte("b"), Key: fmt.Append(nil, i), Value: make([]byte, 50)})
		}
		testkit.Must(t, Create(dir, slices.Values(records)))
		l, _, err := Open(dir, slog.New(slog.DiscardHandler))
		testkit.Must(t, err)
		defer l.Close()
		untilCompacted := func() time.Duration {
			began := time.Now()
			l.compactors.Wait()
			return time.Since(began)
		}

		testkit.Must(t, l.Append(slices.Values(records[:1])))
		l.CompactSoon()
		if took := untilCompacted(); took > 50*time.Millisecond {
			t.Errorf("a requested compaction took %v, want no delay", took)
		}

		time.Sleep(time.Second)
		testkit.Must(t, l.Append(slices.Values(records)))
		if took := untilCompacted(); took < time.Second/2 || took > time.Second {
			t.Errorf("a second of writes was compacted in %v, want most of a second", took)
		}
	})
}
