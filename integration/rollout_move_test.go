package integration

import (
	"slices"
	"testing"
	"time"

	"github.com/murmurate/murmurate"
	"github.com/murmurate/murmurate/internal/testkit"
)

// moveAll restarts the nodes one by one on the hosts 11 to 13, which none of them has as a seed.
func (h *numberedHosts) moveAll() {
	h.t.Helper()
	for i, name := range rolloutNames {
		h.stop(name)
		h.start(name, 11+i)
		h.wantWhole(rolloutNames...)
	}
}

func TestMovedNodesFindEachOther(t *testing.T) {
	testkit.FullOnly(t)
	withNumberedHosts(t, nil, func(t *testing.T, h *numberedHosts) {
		h.moveAll()
		time.Sleep(3 * time.Second) // the seeds have been tried
		wantDiagnosis(t, h.running["n1"].Node, "n3", "no address in cluster.join has answered", "current addresses")

		// Even after a stop of all, when each knows only earlier processes of the others.
		for _, name := range rolloutNames {
			h.stop(name)
		}
		for i, name := range slices.Backward(rolloutNames) {
			h.start(name, 11+i)
		}
		h.wantWhole(rolloutNames...)
	})
}

// The stranger has the cluster's label and secret, so only its name keeps it out.
func TestFormerMembersAddressLeadsToNoStranger(t *testing.T) {
	testkit.FullOnly(t)
	withNumberedHosts(t, nil, func(t *testing.T, h *numberedHosts) {
		h.moveAll()
		h.stop("n3")
		h.stop("n1")
		h.options["stranger"] = murmurate.Options{DataDir: t.TempDir()}
		stranger := h.start("stranger", 11)
		h.start("n3", 13)
		time.Sleep(rolloutPatience)

		h.wantWhole("n2", "n3")
		if members := stranger.Members(); len(members) != 1 {
			t.Errorf("the stranger has the members %+v", members)
		}
		if d, err := stranger.Allow(t.Context(), "login", "key-0"); err != nil || !d.Allowed {
			t.Errorf("the stranger has the cluster's usage: %+v, %v", d, err)
		}
	})
}

// An operator takes a directory to another environment, and gives it that one's seeds.
func TestOtherSeedsEndTheSearchForFormerMembers(t *testing.T) {
	testkit.FullOnly(t)
	withNumberedHosts(t, nil, func(t *testing.T, h *numberedHosts) {
		h.stop("n3")
		h.options["staging"] = murmurate.Options{DataDir: h.options["n3"].DataDir, Join: seedsAtHosts(21, 22)}
		staging := h.start("staging", 23)
		time.Sleep(rolloutPatience)

		h.wantWhole("n1", "n2")
		if reachedMembers(staging) != 1 {
			t.Errorf("staging has the members %+v", staging.Members())
		}
	})
}
