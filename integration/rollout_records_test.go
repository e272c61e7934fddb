package integration

import (
	"encoding/hex"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/murmurate/murmurate/cluster/replication"
	"github.com/murmurate/murmurate/internal/store"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/testcluster"
)

// memberRecords is the bucket in which a data directory keeps placements and member records.
type memberRecords map[string][]byte

// editBucket lets edit change the records of one bucket in the directory of a stopped node, and returns them.
func editBucket(t *testing.T, dir string, name store.Bucket, edit func(records map[string][]byte)) map[string][]byte {
	t.Helper()
	j := testkit.Value(store.Open(dir, nil))
	defer j.Close()
	records := testkit.Value(j.Bucket(name).All())
	edit(records)
	testkit.Must(t, j.Bucket(name).Put(records))
	return records
}

func readBucket(t *testing.T, dir string, name store.Bucket) map[string][]byte {
	t.Helper()
	return editBucket(t, dir, name, func(map[string][]byte) {})
}

func readMemberRecords(t *testing.T, dir string) memberRecords {
	t.Helper()
	return readBucket(t, dir, store.Placement)
}

// latestHash returns the cluster hash of the latest placement, as it is written in keys.
func (m memberRecords) latestHash() string { return hex.EncodeToString(m["state"][1:9]) }

// parts returns the member record for a cluster hash.
func (m memberRecords) parts(hash string) map[string][]byte {
	parts := make(map[string][]byte)
	for key, part := range m {
		if name, ok := strings.CutPrefix(key, "member-"+hash); ok {
			parts[name] = part
		}
	}
	return parts
}

// addEarlierRun adds what release 0.6 kept of an earlier run with another label.
func (m memberRecords) addEarlierRun(run memberRecords) {
	hash := run.latestHash()
	m["state-"+hash] = run["state"]
	for name, part := range run.parts(hash) {
		m["member-"+hash+name] = part
	}
}

// addLaterRun adds what release 0.6 wrote in a later run with another label.
func (m memberRecords) addLaterRun(run memberRecords) {
	m["state-"+m.latestHash()] = m["state"]
	maps.Copy(m, run)
}

// addCopiesOf07 adds what release 0.7 also writes while no peer has accepted a new label: a second copy
// of the placement, and the same placement and member record under the hash of the former label.
func (m memberRecords) addCopiesOf07(formerHash string) {
	placement := m["state"]
	m["copy-of-state"] = placement
	m["state-"+formerHash] = slices.Concat(placement[:1], testkit.Value(hex.DecodeString(formerHash)), placement[9:])
	for name, part := range m.parts(m.latestHash()) {
		m["member-"+formerHash+name] = part
	}
}

// wantOnly checks that m has the placement and the member record for a hash, and nothing else.
func (m memberRecords) wantOnly(t *testing.T, hash string) {
	t.Helper()
	if m.latestHash() != hash || !replication.KnowsMembers(m.parts(hash)) {
		t.Fatalf("want a placement and a member record for the hash %s, got %q", hash, slices.Sorted(maps.Keys(m)))
	}
	for key := range m {
		if key != "state" && !strings.HasPrefix(key, "member-"+hash) {
			t.Errorf("the record %s is left over", key)
		}
	}
}

// runAlone returns the directory of a node called n1 that has run without any peer.
func (r *rollout) runAlone(o testcluster.NodeOptions) (dir string) {
	o.DataDir = r.t.TempDir()
	o.Join = []string{}
	r.Start("n1", o)
	time.Sleep(time.Second)
	r.Stop("n1")
	return o.DataDir
}

// Releases up to 0.6 began a new member record for each label. Here, the cluster's record lists three members,
// and that of the label "other" is from a run without peers. Only the first makes the quotas wait.
func TestDirectoryWithRecordsOfSeveralLabels(t *testing.T) {
	t.Parallel()
	other := changedSettings["label"].options
	third := other
	third.Label = "third"

	for name, c := range map[string]struct {
		add func(m, run memberRecords)
		// otherIsRecorded says that no peer has accepted the cluster's label since it was "other".
		otherIsRecorded bool
		next            testcluster.NodeOptions
	}{
		"an old mistake is now meant": {add: memberRecords.addEarlierRun, next: other},
		"the last run was a mistake":  {add: memberRecords.addLaterRun, next: pinnedKey},
		"the last run was rejected": {
			add: func(m, run memberRecords) {
				m.addLaterRun(run)
				m["member-"+run.latestHash()] = []byte{2} // as a run that stops outside a cluster left it: unreadable
			},
			next: other,
		},
		"the last change was not accepted": {add: memberRecords.addEarlierRun, otherIsRecorded: true, next: third},
	} {
		t.Run(name, func(t *testing.T) {
			testkit.FullOnly(t)
			withRollout(t, pinnedKey, func(t *testing.T, r *rollout) {
				r.stopAll()
				alone := r.runAlone(other)
				editBucket(t, r.dirs["n1"], store.Placement, func(m map[string][]byte) { c.add(m, readMemberRecords(t, alone)) })
				if c.otherIsRecorded {
					settings := readBucket(t, alone, "cluster")["settings"]
					editBucket(t, r.dirs["n1"], "cluster", func(m map[string][]byte) { m["settings"] = settings })
				}

				r.startEach([]string{"n1"}, c.next)
				r.wantWaitingFor("n3")
				r.startEach([]string{"n2", "n3"}, c.next)
				r.wantExactQuotas()
			})
		})
	}
}

// A repair of damaged data deletes the member record, and release 0.1 wrote none.
func TestPlacementOutlastsAChangeOfLabel(t *testing.T) {
	testkit.FullOnly(t)
	withRollout(t, pinnedKey, func(t *testing.T, r *rollout) {
		r.stopAll()
		editBucket(t, r.dirs["n1"], store.Placement, func(m map[string][]byte) {
			for key := range m {
				if strings.HasPrefix(key, "member-") {
					m[key] = nil
				}
			}
		})

		label := changedSettings["label"].options
		r.startEach([]string{"n1"}, label)
		r.wantWaitingFor("n3")
		r.startEach([]string{"n2", "n3"}, label)
		r.wantExactQuotas()
	})
}

// A node whose new label was rejected still knows its cluster when it has the old label again.
func TestUndoingARejectedLabel(t *testing.T) {
	testkit.FullOnly(t)
	t.Parallel()
	for name, edit := range map[string]func(m memberRecords, formerHash string){
		"this release": func(memberRecords, string) {},
		"release 0.7":  memberRecords.addCopiesOf07,
	} {
		t.Run(name, func(t *testing.T) {
			withRollout(t, pinnedKey, func(t *testing.T, r *rollout) {
				dir := r.dirs["n1"]
				r.Stop("n1")
				hash := readMemberRecords(t, dir).latestHash()
				r.start("n1", pinnedKey)
				r.wantWhole()

				r.Kill("n1")
				wantRejected(t, r.start("n1", changedSettings["label"].options), "cluster.label")
				r.Stop("n1")
				rejected := readMemberRecords(t, dir)
				if rejected.latestHash() == hash {
					t.Fatal("the label has not changed the hash")
				}
				rejected.wantOnly(t, rejected.latestHash())
				members := replication.ReadMemberRecord(rejected.parts(rejected.latestHash())).State.Config
				editBucket(t, dir, store.Placement, func(m map[string][]byte) { edit(m, hash) })

				// Its peers are down, so only the directory can tell the node of them.
				killTogether(r)
				r.startEach([]string{"n1"}, pinnedKey)
				r.wantWaitingFor("n3")
				r.Stop("n1")
				undone := readMemberRecords(t, dir)
				undone.wantOnly(t, hash)
				if got := replication.ReadMemberRecord(undone.parts(hash)).State.Config; got.Version != members.Version {
					t.Errorf("the member record has the configuration %+v, want %+v", got, members)
				}

				r.startEach(rolloutNames, pinnedKey)
				r.wantExactQuotas()
			})
		})
	}
}
