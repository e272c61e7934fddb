//go:build linux && (amd64 || arm64)

package store

import (
	"context"
	"errors"
	"os"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/murmurate/murmurate/internal/testkit/diskfault"
	"github.com/murmurate/murmurate/limiter"
)

// These tests run on real time, so their windows begin with the first call.
var (
	ordinaryDay = limiter.Limit{Algorithm: limiter.FixedWindow, Count: 60, Period: 24 * time.Hour, Align: limiter.AlignFirst}
	durableDay  = limiter.Limit{Algorithm: limiter.Quota, Count: 60, Period: 24 * time.Hour, Align: limiter.AlignFirst, Durable: true}
)

func spent(t *testing.T, dir string) *run {
	r := beginDefault(t, dir)
	r.take(1, ordinaryDay, 40)
	r.take(1, durableDay, 10)
	return r
}

// failFrom fails the nth system call from now on, counted from 0, and all later ones.
func failFrom(n int64) (failed *atomic.Bool) {
	var calls atomic.Int64
	failed = new(atomic.Bool)
	diskfault.Set(func(diskfault.Op) syscall.Errno {
		if calls.Add(1) <= n {
			return 0
		}
		failed.Store(true)
		return syscall.EIO
	})
	return failed
}

func TestDiskFailsAtStop(t *testing.T) {
	t.Parallel()
	diskfault.Test(t, func(t *testing.T) {
		for n := int64(0); ; n++ {
			dir := t.TempDir()
			r := spent(t, dir)
			failed := failFrom(n)
			err := r.Close(t.Context())
			diskfault.Set(nil)
			if errors.Is(err, syscall.EIO) != failed.Load() {
				t.Errorf("call %d failed: %t, but Close returned %v", n, failed.Load(), err)
			}
			r = beginDefault(t, dir)
			r.wantLeft(1, durableDay, 50)
			if left := r.left(1, ordinaryDay); (left != 20 && (err == nil || left != 60)) || strings.Contains(r.logged.String(), "ERROR") {
				t.Errorf("call %d: %d left after %v; log:\n%s", n, left, err, &r.logged)
			}
			r.crash()
			if !failed.Load() {
				if n < 4 {
					t.Errorf("only %d calls; want a write, a sync, a rename and a sync", n)
				}
				return
			}
		}
	})
}

// A snapshot that cannot be removed is used neither by this start nor after a crash.
func TestDiskFailsAtStart(t *testing.T) {
	t.Parallel()
	diskfault.Test(t, func(t *testing.T) {
		for _, crashes := range []bool{true, false} {
			dir := t.TempDir()
			spent(t, dir).stop()
			diskfault.Set(func(op diskfault.Op) syscall.Errno {
				if op.Kind == "rename" {
					return syscall.EIO
				}
				return 0
			})
			r := beginDefault(t, dir)
			diskfault.Set(nil)
			r.wantLogged("skipping saved counters")
			r.wantLeft(1, ordinaryDay, 60)
			r.take(1, ordinaryDay, 5)
			if crashes {
				r.crash()
				r = beginDefault(t, dir)
				r.wantLogged(errStale.Error())
				r.wantLeft(1, ordinaryDay, 60)
				r.take(1, ordinaryDay, 5)
			}
			r.stop()
			r = beginDefault(t, dir)
			r.wantLeft(1, ordinaryDay, 55)
			r.wantLeft(1, durableDay, 50)
			r.stop()
		}
	})
}

func TestCloseDoesNotWaitForAStuckSnapshot(t *testing.T) {
	t.Parallel()
	diskfault.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		r := spent(t, dir)
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		over := make(chan struct{})
		diskfault.Set(func(op diskfault.Op) syscall.Errno {
			if name, _ := os.Readlink(op.File); op.Kind == "sync" && strings.HasSuffix(name, draftSuffix) {
				cancel()
				<-over
			}
			return 0
		})
		if err := r.Close(ctx); !errors.Is(err, context.Canceled) {
			t.Errorf("Close: %v, want the context's error", err)
		}
		close(over)
		r = beginDefault(t, dir) // waits for the lock, so the late file cannot appear behind its back
		r.wantLeft(1, ordinaryDay, 20)
		r.wantLeft(1, durableDay, 50)
		r.stop()
	})
}

// Whichever system call of a checkpoint fails, the next start finds the previous one or the new one.
func TestFailedCheckpointLeavesThePreviousOne(t *testing.T) {
	t.Parallel()
	diskfault.Test(t, func(t *testing.T) {
		for n := int64(0); ; n++ {
			dir := t.TempDir()
			r := spent(t, dir)
			if err := r.saveCheckpoint(t.Context()); err != nil {
				t.Fatal(err)
			}
			r.take(1, ordinaryDay, 5)
			failed := failFrom(n)
			err := r.saveCheckpoint(t.Context())
			diskfault.Set(nil)
			r.crash()

			r = beginDefault(t, dir)
			if left := r.left(1, ordinaryDay); left != 15 && (err == nil || left != 20) {
				t.Errorf("call %d: %d left after %v; log:\n%s", n, left, err, &r.logged)
			}
			r.crash()
			if !failed.Load() {
				if n < 4 {
					t.Errorf("only %d calls; want a write, a sync, a rename and a sync", n)
				}
				return
			}
		}
	})
}
