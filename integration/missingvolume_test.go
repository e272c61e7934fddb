package integration

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/testcluster"
)

// unmount gives a node an empty directory for its next start, and returns its real one.
func (r *rollout) unmount(name string) (volume string) {
	volume = r.dirs[name]
	r.dirs[name] = r.t.TempDir()
	return volume
}

// refusedQuotas returns for how many customers n refuses a check. It requires the right count for the others.
func refusedQuotas(t *testing.T, n *testcluster.Node) (refused int) {
	t.Helper()
	for i := range rolloutCustomers {
		// The right count denies this check, and a fresh quota would admit it.
		d, err := n.AllowN(t.Context(), "plan", fmt.Sprint("key-", i), rolloutQuota-rolloutUsed+1)
		if d.Allowed {
			t.Fatalf("%s gives customer %d a fresh quota: %+v", n.Name(), i, d)
		}
		if err != nil {
			refused++
		}
	}
	return refused
}

func wantQuotasKept(t *testing.T, n *testcluster.Node) {
	t.Helper()
	for i := range rolloutCustomers {
		wantRemaining(t, n.Node, "plan", fmt.Sprint("key-", i), rolloutQuota-rolloutUsed)
	}
}

// wantWholeLogins checks that ordinary limits do not wait for a missing disk.
func wantWholeLogins(t *testing.T, n *testcluster.Node) {
	t.Helper()
	for i := range rolloutLogins {
		d, err := n.Allow(t.Context(), "login", fmt.Sprint("new-", i))
		if err != nil || !d.Allowed || d.Source != limiter.SourceOwner {
			t.Fatalf("login %d at %s: %+v, %v", i, n.Name(), d, err)
		}
	}
}

func TestQuotasWaitForTheVolumeOfTheLastNode(t *testing.T) {
	t.Parallel()
	for i, order := range []string{"n3 n1 n2", "n1 n2 n3", "n2 n3 n1"} {
		t.Run("started as "+order, func(t *testing.T) {
			if i > 0 {
				testkit.FullOnly(t)
			}
			withRollout(t, testcluster.NodeOptions{}, func(t *testing.T, r *rollout) {
				r.stopAll()
				volume := r.unmount("n3")
				for name := range strings.FieldsSeq(order) {
					r.start(name, r.options)
				}
				time.Sleep(rolloutPatience)
				for _, n := range r.Nodes() {
					if refused := refusedQuotas(t, n); refused != rolloutCustomers {
						t.Errorf("%s refuses %d customers, want all", n.Name(), refused)
					}
				}
				wantWholeLogins(t, r.Node("n1"))
				wantDiagnosis(t, r.Node("n1").Node, "n3", "volume is mounted", "murmurate members evict n3")

				r.Stop("n3")
				r.dirs["n3"] = volume
				r.start("n3", r.options)
				r.wantWhole()
			})
		})
	}
}

func TestAnOperatorGivesUpAMissingVolume(t *testing.T) {
	testkit.FullOnly(t)
	withRollout(t, testcluster.NodeOptions{}, func(t *testing.T, r *rollout) {
		r.stopAll()
		r.unmount("n3")
		for _, name := range rolloutNames {
			r.start(name, r.options)
		}
		time.Sleep(2 * time.Second)
		if refusedQuotas(t, r.Node("n1")) == 0 {
			t.Fatal("no quota waits")
		}

		testkit.Must(t, r.Node("n1").Evict("n3", false))
		r.awaitWhole()
		wantRemaining(t, r.Node("n3").Node, "plan", "key-0", rolloutQuota)
	})
}

func TestTimeDoesNotEvictTheOnlyCopy(t *testing.T) {
	testkit.FullOnly(t)
	const evictAfter = 2 * time.Second
	withRolloutOf(t, testcluster.Options{EvictAfter: evictAfter}, func(t *testing.T, r *rollout) {
		r.stopAll()
		r.start("n1", r.options)
		r.start("n2", r.options)
		time.Sleep(5 * evictAfter)
		if refused := refusedQuotas(t, r.Node("n1")); refused != rolloutCustomers {
			t.Errorf("%d customers are refused, want all", refused)
		}
		wantWholeLogins(t, r.Node("n1"))

		r.start("n3", r.options)
		r.wantWhole()
	})
}

func TestQuotasWaitForTwoVolumesAfterACrash(t *testing.T) {
	testkit.FullOnly(t)
	withRollout(t, testcluster.NodeOptions{}, func(t *testing.T, r *rollout) {
		volumes := make(map[string]string)
		for _, name := range []string{"n2", "n3"} {
			r.Kill(name)
			volumes[name] = r.unmount(name)
		}
		r.start("n2", r.options)
		r.start("n3", r.options)
		time.Sleep(rolloutPatience)
		if refusedQuotas(t, r.Node("n1")) == 0 {
			t.Fatal("no quota waits")
		}

		for _, name := range []string{"n2", "n3"} {
			r.Stop(name)
			r.dirs[name] = volumes[name]
			r.start(name, r.options)
			time.Sleep(time.Second)
		}
		r.awaitWhole()
		wantQuotasKept(t, r.Node("n1"))
	})
}

// The last node has every count, so it does not matter that the volume of another is missing.
func TestOnlyTheLastNodesVolumeIsNeeded(t *testing.T) {
	testkit.FullOnly(t)
	withRollout(t, testcluster.NodeOptions{}, func(_ *testing.T, r *rollout) {
		r.stopAll()
		r.unmount("n2")
		for _, name := range rolloutNames {
			r.start(name, r.options)
		}
		r.wantWhole()
	})
}

func TestReplacingOneDiskNeedsNoOperator(t *testing.T) {
	testkit.FullOnly(t)
	withRollout(t, testcluster.NodeOptions{}, func(t *testing.T, r *rollout) {
		for _, name := range rolloutNames {
			r.Kill(name)
			r.unmount(name)
			r.start(name, r.options)
			r.wantWhole()
		}
		if evictions := r.log.Lines("returned without its data"); len(evictions) < len(rolloutNames) {
			t.Errorf("the former members were not evicted: %q", evictions)
		}
	})
}
