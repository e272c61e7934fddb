//go:build unix && !aix && !solaris

package store

import (
	"context"
	"os/exec"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
)

// A child process has copies of all descriptors between its fork and its exec.
func TestCloseUnlocksDespiteACopyOfTheDescriptor(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	for range 2 {
		j, err := Open(dir, nil)
		if err != nil {
			t.Fatal(err)
		}
		copied, err := syscall.Dup(int(j.lock.Fd()))
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = syscall.Close(copied) })
		if err := j.Close(); err != nil {
			t.Fatal(err)
		}
	}
}

// Virtual time does not wait for a child to reach its exec, so any lock that stays with
// a child fails the next Open.
func TestOpenWhileChildProcessesStart(t *testing.T) {
	dir := t.TempDir()
	ctx, stop := context.WithCancel(t.Context())
	var children sync.WaitGroup
	defer children.Wait()
	defer stop()
	children.Go(func() {
		for ctx.Err() == nil {
			if err := exec.Command("true").Run(); err != nil {
				t.Error(err)
				return
			}
		}
	})
	synctest.Test(t, func(t *testing.T) {
		for i := range 300 {
			j, err := Open(dir, nil)
			if err != nil {
				t.Fatalf("open %d: %v", i, err)
			}
			if err := j.Close(); err != nil {
				t.Fatal(err)
			}
		}
	})
}
