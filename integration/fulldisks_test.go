//go:build linux && (amd64 || arm64)

package integration

import (
	"fmt"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/internal/testkit/diskfault"
	"github.com/murmurate/murmurate/testcluster"
)

func TestOrdinaryChecksAreAnsweredAfterARestartOnFullDisks(t *testing.T) {
	testkit.FullOnly(t)
	t.Parallel()
	diskfault.Test(t, func(t *testing.T) {
		for _, restarted := range [][]string{{"n1"}, {"n1", "n2", "n3"}} {
			testcluster.RunWith(t, 3, withBansAndDailyLimits(), func(t *testing.T, c *testcluster.Cluster) {
				var refusedWrites atomic.Int64
				diskfault.Set(func(op diskfault.Op) syscall.Errno {
					if op.Kind != "write" {
						return 0
					}
					refusedWrites.Add(1)
					return syscall.ENOSPC
				})
				defer diskfault.Set(nil)
				for _, name := range restarted {
					c.Kill(name)
				}
				restartInTurn(c, restarted...)
				if refusedWrites.Load() == 0 {
					t.Fatal("no write has failed")
				}

				var calls sync.WaitGroup
				for _, n := range c.Nodes() {
					for i := range savedKeys {
						calls.Go(func() {
							began := time.Now()
							d, err := n.Allow(t.Context(), "daily", fmt.Sprint(i))
							if took := time.Since(began); err != nil || !d.Allowed || took > time.Second {
								t.Errorf("%v restarted; key %d at %s after %v: %+v, %v", restarted, i, n.Name(), took, d, err)
							}
						})
					}
				}
				calls.Wait()

				diskfault.Set(nil)
				time.Sleep(15 * time.Second)
				for i := range savedKeys {
					wantUnits(t, c.Node("n2").Node, "daily", fmt.Sprint(i), 87)
				}
			})
		}
	})
}
