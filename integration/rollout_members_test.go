package integration

import (
	"os"
	"slices"
	"testing"
	"time"

	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/testcluster"
)

// fiveNodes is a cluster of which only the first three, rolloutNames, come back at first.
var fiveNodes = []string{"n1", "n2", "n3", "n4", "n5"}

// withFiveNodes runs test with a cluster of fiveNodes that has the usage of wantUsageKept.
func withFiveNodes(t *testing.T, test func(t *testing.T, r *rollout)) {
	t.Helper()
	withRollout(t, pinnedKey, func(t *testing.T, r *rollout) {
		for _, name := range fiveNodes[len(rolloutNames):] {
			r.dirs[name] = t.TempDir()
			r.start(name, pinnedKey)
		}
		r.wantWhole()
		time.Sleep(time.Second) // for the copies
		test(t, r)
	})
}

// acceptedWithin covers a round of rediscovery, in which the node that started first asks the others.
const acceptedWithin = 8 * time.Second

// startEach starts the named nodes, and gives them time to accept each other.
func (r *rollout) startEach(names []string, o testcluster.NodeOptions) {
	r.t.Helper()
	for _, name := range names {
		r.start(name, o)
	}
	time.Sleep(acceptedWithin)
}

// ending is a way to end the running nodes in the order of their names.
type ending func(r *rollout)

func (r *rollout) runningNames() (names []string) {
	for _, n := range r.Nodes() {
		names = append(names, n.Name())
	}
	slices.Sort(names)
	return names
}

func stopInTurn(r *rollout) {
	for _, name := range r.runningNames() {
		r.Stop(name)
	}
}

func killTogether(r *rollout) {
	for _, name := range r.runningNames() {
		r.Kill(name)
	}
}

// wantWaitingFor checks that no node gives a customer a fresh quota, and that the doctor names the missing member.
func (r *rollout) wantWaitingFor(missing string) {
	r.t.Helper()
	for _, n := range r.Nodes() {
		if refusedQuotas(r.t, n) == 0 {
			r.t.Errorf("no quota waits at %s", n.Name())
		}
	}
	wantDiagnosis(r.t, r.Node("n1").Node, "n1", missing)
}

func (r *rollout) wantExactQuotas() {
	r.t.Helper()
	r.awaitWhole()
	for _, n := range r.Nodes() {
		wantQuotasKept(r.t, n)
	}
}

func TestMissingMembersOutlastAChangeOfSettings(t *testing.T) {
	t.Parallel()
	type runs = []testcluster.NodeOptions
	label := changedSettings["label"].options
	thirdLabel := label
	thirdLabel.Label = "third"

	for change, runs := range map[string]runs{
		"nothing":        {pinnedKey},
		"label":          {label},
		"secret":         {changedSettings["secret"].options},
		"both":           {changedSettings["both"].options},
		"label and back": {label, pinnedKey},
		"label twice":    {label, thirdLabel},
	} {
		for how, end := range map[string]ending{"stop": stopInTurn, "crash": killTogether} {
			name := change + "/" + how
			t.Run(name, func(t *testing.T) {
				if name != "label/stop" {
					testkit.FullOnly(t)
				}
				withFiveNodes(t, func(t *testing.T, r *rollout) {
					for _, o := range runs {
						end(r)
						r.startEach(rolloutNames, o)
						r.wantWaitingFor("n5")

						// A crash hands nothing off, so the three nodes still have complete copies of most counts.
						if refused := refusedQuotas(t, r.Node("n1")); how == "crash" && refused > rolloutCustomers/2 {
							t.Errorf("%d of %d customers are refused", refused, rolloutCustomers)
						}
					}

					r.startEach([]string{"n4", "n5"}, runs[len(runs)-1])
					r.wantExactQuotas()
				})
			})
		}
	}
}

// No peer accepts the new label here, so the directory goes on recording the old one.
func TestOneNodeAloneRemembersItsMembersUnderEachLabel(t *testing.T) {
	t.Parallel()
	for how, end := range map[string]ending{"stop": stopInTurn, "crash": killTogether} {
		t.Run(how, func(t *testing.T) {
			testkit.FullOnly(t)
			withRollout(t, pinnedKey, func(_ *testing.T, r *rollout) {
				o := pinnedKey
				for _, label := range []string{"other", "other", "third", pinnedKey.Label} {
					end(r)
					o.Label = label
					r.startEach([]string{"n1"}, o)
					r.wantWaitingFor("n3")
				}

				r.startEach([]string{"n2", "n3"}, pinnedKey)
				r.wantExactQuotas()
			})
		})
	}
}

func TestMissingMemberIsEvictedAfterAChangeOfLabel(t *testing.T) {
	testkit.FullOnly(t)
	withFiveNodes(t, func(t *testing.T, r *rollout) {
		label := changedSettings["label"].options
		stopInTurn(r)
		r.startEach(rolloutNames, label)
		r.wantWaitingFor("n5")

		for _, name := range []string{"n4", "n5"} {
			testkit.Must(t, r.Node("n1").Evict(name, false))
			time.Sleep(time.Second)
		}
		r.awaitWhole()
		wantRemaining(t, r.Node("n1").Node, "plan", "key-0", rolloutQuota)

		// A return to the old label must not bring back the members that were known under it.
		stopInTurn(r)
		r.startEach(rolloutNames, pinnedKey)
		r.awaitWhole()
		wantRemaining(t, r.Node("n1").Node, "plan", "key-0", rolloutQuota)
	})
}

// Without an identity key of its own, a new secret is a new identity key. Only a node that has held
// counts refuses that. With few customers, others start, and must wait for the one that refuses.
func TestMissingMembersOutlastANewIdentityKey(t *testing.T) {
	testkit.FullOnly(t)
	first := testcluster.NodeOptions{Secret: firstSecret}
	second := testcluster.NodeOptions{Secret: secondSecret}
	withUnusedRollout(t, first, func(t *testing.T, r *rollout) {
		r.Stop("n1")
		spendBeforeRollout(t, r.Node("n3").Node)
		stopInTurn(r)

		for _, name := range []string{"n2", "n3"} {
			_, err := r.tryStart(name, second)
			wantRefusal(t, err, "another identity key")
		}
		r.startEach([]string{"n1"}, second)
		r.wantWaitingFor("n3")

		r.Stop("n1")
		second.IdentityKey = firstSecret
		r.startEach(rolloutNames, second)
		r.wantExactQuotas()
	})
}

// Counters move under the new label, so what was known of them under the old one no longer holds.
func TestUsageUnderAnotherLabelOutlastsAChangeBack(t *testing.T) {
	t.Parallel()
	for how, end := range map[string]ending{"stop": stopInTurn, "crash": killTogether} {
		t.Run(how, func(t *testing.T) {
			testkit.FullOnly(t)
			withUnusedRollout(t, pinnedKey, func(t *testing.T, r *rollout) {
				end(r)
				r.startEach(rolloutNames, changedSettings["label"].options)
				r.awaitWhole()
				r.Stop("n3")
				spendBeforeRollout(t, r.Node("n1").Node)

				end(r)
				r.startEach([]string{"n3"}, pinnedKey)
				if refused := refusedQuotas(t, r.Node("n3")); refused != rolloutCustomers {
					t.Errorf("n3 refuses %d customers, want all", refused)
				}
				r.startEach([]string{"n1", "n2"}, pinnedKey)
				r.wantExactQuotas()
			})
		})
	}
}

// Another label keeps the copies of a cluster's directories apart from it, but does not make them forget it.
func TestCopiedDirectoryUnderAnotherLabel(t *testing.T) {
	testkit.FullOnly(t)
	withRollout(t, pinnedKey, func(t *testing.T, r *rollout) {
		r.Kill("n1")
		time.Sleep(time.Second)
		r.dirs["copy"] = t.TempDir()
		testkit.Must(t, os.CopyFS(r.dirs["copy"], os.DirFS(r.dirs["n1"])))
		r.start("n1", pinnedKey)
		r.wantWhole()

		o := changedSettings["label"].options
		o.Join = []string{}
		r.startEach([]string{"copy"}, o)
		copied := r.Node("copy")
		if refused := refusedQuotas(t, copied); refused != rolloutCustomers {
			t.Errorf("the copy refuses %d customers, want all", refused)
		}

		testkit.Must(t, copied.Evict("n2", true))
		time.Sleep(time.Second)
		testkit.Must(t, copied.Evict("n3", false))
		time.Sleep(rolloutPatience)
		if d, err := copied.AllowN(t.Context(), "plan", "new customer", rolloutQuota); err != nil || !d.Allowed {
			t.Errorf("the copy after the evictions: %+v, %v", d, err)
		}

		r.Stop("copy")
		r.wantWhole()
		wantRemaining(t, r.Node("n1").Node, "plan", "new customer", rolloutQuota)
	})
}

// n1 left first, so only its list of members tells it that the counts are elsewhere.
func TestRejectedRunKeepsTheMembers(t *testing.T) {
	t.Parallel()
	for how, end := range map[string]ending{"stop": stopInTurn, "crash": killTogether} {
		t.Run(how, func(t *testing.T) {
			testkit.FullOnly(t)
			withRollout(t, pinnedKey, func(t *testing.T, r *rollout) {
				r.Stop("n1")
				wantRejected(t, r.start("n1", changedSettings["label"].options), "cluster.label")

				end(r)
				r.startEach([]string{"n1"}, pinnedKey)
				r.wantWaitingFor("n3")
				if lost := r.log.Lines("cannot read the stored cluster state"); len(lost) > 0 {
					t.Errorf("n1 has lost its member record: %q", lost)
				}
				r.startEach([]string{"n2", "n3"}, pinnedKey)
				r.wantExactQuotas()
			})
		})
	}
}

// The members that a directory remembers must not make the quotas of a working cluster wait.
func TestDirectoryJoinsAClusterWithAnotherLabel(t *testing.T) {
	t.Parallel()
	for how, end := range map[string]ending{"stop": stopInTurn, "crash": killTogether} {
		t.Run(how, func(t *testing.T) {
			testkit.FullOnly(t)
			withUnusedRollout(t, pinnedKey, func(t *testing.T, r *rollout) {
				end(r)
				other := changedSettings["label"].options
				other.Join = []string{"b1", "b2", "b3"}
				for _, name := range other.Join {
					r.dirs[name] = t.TempDir()
				}
				r.startEach(other.Join, other)
				spendBeforeRollout(t, r.Node("b1").Node)

				r.startEach([]string{"n1"}, other)
				r.wantExactQuotas()
			})
		})
	}
}
