package integration

import (
	"testing"
	"time"

	"github.com/murmurate/murmurate/internal/node/identitykey"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/testcluster"
)

func TestEditedSecretIsRefused(t *testing.T) {
	testkit.FullOnly(t)
	t.Parallel()
	type options = testcluster.NodeOptions
	for name, c := range map[string]struct {
		before, after string
		advice        string
	}{
		"changed": {firstSecret, secondSecret, "set cluster.identity_key to its previous value, or to the previous cluster.secret"},
		"added":   {"", firstSecret, `set cluster.identity_key to "` + identitykey.Development + `"`},
		"newline": {firstSecret, firstSecret + "\n", "remove the newline or other white space around cluster.secret"},
	} {
		t.Run(name, func(t *testing.T) {
			withRollout(t, options{Secret: c.before}, func(t *testing.T, r *rollout) {
				r.Stop("n3")
				_, err := r.tryStart("n3", options{Secret: c.after})
				wantRefusal(t, err, c.advice)
				wantRefusal(t, err, "to start afresh instead, use an empty data directory")
				r.wantWhole()

				// The refusal leaves the saved logins of the node that stops last.
				r.Stop("n2")
				r.Stop("n1")
				_, err = r.tryStart("n1", options{Secret: c.after})
				wantRefusal(t, err, c.advice)

				pinned := options{Secret: c.after, IdentityKey: c.before}
				if c.before == "" {
					pinned.IdentityKey = identitykey.Development
				}
				for _, name := range rolloutNames {
					r.start(name, pinned)
				}
				r.wantWhole()
			})
		})
	}
}

// Without overrides, the nodes that stop first have nothing left on their disks.
func TestEditedSecretIsRefusedAfterAHandoff(t *testing.T) {
	testkit.FullOnly(t)
	withUnusedRollout(t, testcluster.NodeOptions{Secret: firstSecret}, func(t *testing.T, r *rollout) {
		spendBeforeRollout(t, r.Node("n1").Node)
		r.stopAll()
		edited := testcluster.NodeOptions{Secret: secondSecret}
		for _, name := range rolloutNames {
			_, err := r.tryStart(name, edited)
			wantRefusal(t, err, "another identity key")
		}

		time.Sleep(2 * january)
		for _, name := range rolloutNames {
			r.start(name, edited)
		}
		r.awaitWhole()
	})
}

func TestIdentityKeyIsChangedOnPurpose(t *testing.T) {
	testkit.FullOnly(t)
	withRollout(t, testcluster.NodeOptions{Secret: firstSecret, IdentityKey: firstSecret}, func(t *testing.T, r *rollout) {
		r.stopAll()
		for _, name := range rolloutNames {
			r.dirs[name] = t.TempDir()
			r.start(name, testcluster.NodeOptions{Secret: firstSecret, IdentityKey: secondSecret})
		}
		r.awaitWhole()
		if got := left(t, r.Node("n2").Node, "plan", "key-0"); got != rolloutQuota {
			t.Errorf("%d left, want a fresh quota", got)
		}
	})
}
