package store

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/limiter/keyspace"
)

// runFor keeps the checkpoint for the given time.
func (r *run) runFor(d time.Duration) {
	ctx, cancel := context.WithTimeout(context.Background(), d)
	defer cancel()
	r.KeepCheckpoint(ctx)
}

func TestCrashKeepsCountersBansAndValues(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		r := beginDefault(t, dir)
		spendRecorded(r)
		r.swapValues(recordedValues)
		r.runFor(5 * time.Minute)
		r.crash()
		beginDefault(t, dir).crash()
		time.Sleep(5 * time.Minute)

		r = beginDefault(t, dir)
		defer r.stop()
		r.wantLeft(1, bucket, 30)
		for _, a := range []limiter.Algorithm{limiter.FixedWindow, limiter.SlidingWindow, limiter.SlidingLog, limiter.Quota} {
			r.wantLeft(1, hourly(a), 20)
		}
		if got := r.do(withCooldown()); !got.Cooling || got.RetryAfter != 110*time.Minute {
			t.Errorf("cool-down: %+v, want 110 more minutes", got)
		}
		r.wantLeft(4, slots, 3) // its holder may have released the slot since
		want := []keyspace.Value{recordedValues[0], recordedValues[1], {}}
		if got := r.swapValues(nil); !slices.Equal(got, want) {
			t.Errorf("the values are %+v, want %+v", got, want)
		}
	})
}

func TestCheckpointIsWrittenOnlyAfterAChange(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		path := filepath.Join(dir, checkpointName)
		window := hourly(limiter.FixedWindow)
		r := beginDefault(t, dir)
		defer r.stop()
		r.take(1, window, 60)
		r.runFor(5 * time.Minute)
		testkit.Must(t, os.Remove(path))

		r.take(1, window, 1) // which is denied
		r.wantLeft(2, window, 60)
		r.runFor(10 * time.Minute)
		if _, err := os.Stat(path); err == nil {
			t.Error("a checkpoint was written although nothing had changed")
		}

		r.take(2, window, 1)
		r.runFor(5 * time.Minute)
		_, err := os.Stat(path)
		testkit.Must(t, err)
	})
}

// Release 0.7 loads only the snapshot, and removes the file runningName at each start.
func TestCheckpointDoesNotOutliveARollback(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		dir, _ := saved(t)
		r := beginDefault(t, dir)
		r.runFor(5 * time.Minute)
		r.crash()
		wantNoSnapshot(t, dir)
		testkit.Must(t, os.Remove(filepath.Join(dir, "murmurate.snapshot.tmp")))

		r = beginDefault(t, dir)
		defer r.stop()
		r.wantLeft(1, hourly(limiter.TokenBucket), 60)
	})
}

func TestCheckpointCompletesAPartialSnapshot(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		window := hourly(limiter.FixedWindow)
		r := beginDefault(t, dir)
		r.take(0, window, 40) // in the first partition
		r.take(1, window, 40)
		r.runFor(5 * time.Minute)
		r.do(callOf(limiter.Reset, 0, window, 1))
		r.take(0, window, 10)
		if err := r.Close(almostOver{t.Context()}); !errors.Is(err, errPartial) {
			t.Fatalf("Close: %v, want %v", err, errPartial)
		}

		r = beginDefault(t, dir)
		defer r.stop()
		r.wantLeft(0, window, 50)
		r.wantLeft(1, window, 20)
	})
}

// BenchmarkCheckpoint saves 2,000,000 token buckets. A partition's time bounds that for which it delays a check.
func BenchmarkCheckpoint(b *testing.B) {
	r := begin(b, b.TempDir(), limiter.TableOptions{MaxKeys: limiter.DefaultMaxKeys})
	defer r.crash()
	for key := range uint64(2_000_000) {
		r.take(key, bucket, 40)
	}
	b.Run("partition", func(b *testing.B) {
		for p := 0; b.Loop(); p++ {
			r.checkpoints.counters.Checkpoint(p % r.table.Options().Partitions)
		}
	})
	b.Run("file", func(b *testing.B) {
		for b.Loop() {
			testkit.Must(b, r.saveCheckpoint(b.Context()))
		}
	})
}
